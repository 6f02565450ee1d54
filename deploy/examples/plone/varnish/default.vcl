# Varnish in front of Plone. plone.app.caching decides by Cache-Control what is cached, and for how long.
vcl 4.1;

# Resolved once, at the start. A service address never changes.
backend traefik {
  .host = "traefik";
  .port = "8000";
  .first_byte_timeout = 300s;
}

sub vcl_recv {
  # Purges have their own port, to which Traefik has no route. An ACL of private addresses would let every visitor
  # purge, because all requests arrive from one.
  if (local.socket == "internal") {
    # Optional: without this rule Tercet cannot empty the cache, and replaces its tasks instead.
    if (req.method == "PURGE" && req.url == "/.tercet/flush") {
      ban("obj.status != 0");
      return (synth(220, "Flushed"));
    }
    if (req.method == "PURGE") {
      return (purge);
    }
    if (req.method == "GET" && req.url == "/ok") {
      return (synth(200));
    }
    return (synth(405));
  }
  if (req.method !~ "^(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS)$") {
    return (synth(405));
  }
  if (req.method !~ "^(GET|HEAD)$" || req.http.Authorization || req.http.Cookie ~ "(^|; *)(__ac|auth_token|statusmessages)=") {
    return (pass);
  }
  # Plone purges no URL with a query, and serves JSON under the same URL as HTML.
  if (req.url ~ "\?" || req.http.Accept ~ "application/json") {
    return (pass);
  }
  # One spelling of the host, so that a purge finds every copy.
  set req.http.Host = regsub(req.http.Host.lower(), "\.?(:[0-9]+)?$", "");
  unset req.http.Cookie;
  return (hash);
}

sub vcl_deliver {
  set resp.http.X-Served-By = server.hostname;
  if (obj.hits > 0) {
    set resp.http.X-Cache = "HIT";
  } else {
    set resp.http.X-Cache = "MISS";
  }
}
