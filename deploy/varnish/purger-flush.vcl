# Optional, for a Varnish behind x-purger: lets Tercet empty the cache over HTTP. Include it, or paste it, before the
# site's own vcl_recv. It uses the site's `acl purge`.
#
# An ACL cannot tell Tercet from a visitor, because both come from the cluster network. Routes and published HTTP ports
# refuse a visitor's PURGE, but Tercet does not see the requests on a TCP port, such as Traefik's for HTTPS. So prefer a
# listener that visitors cannot reach: start varnishd with `-a internal=:8081`, set `port: 8081` in x-purger, and write
# `local.socket == "internal"` in place of `client.ip ~ purge`, here and in the site's own rule for PURGE.

sub vcl_recv {
  # Varnish appends the client to X-Forwarded-For, so a comma means that a proxy forwarded the request.
  if (req.method == "PURGE" && req.url == "/.tercet/flush" && client.ip ~ purge && req.http.X-Forwarded-For !~ ",") {
    ban("obj.status != 0");
    return (synth(220, "Flushed"));
  }
}
