# What Tercet needs of a Varnish. Include it first, so that no other rule answers before it:
#
#     vcl 4.1;
#     include "./tercet-xkey.vcl";    # if Debian's varnish-modules are there; before tercet.vcl
#     include "./tercet.vcl";
#     include "./site.vcl";           # may itself begin with `vcl 4.0;`
#
# Start varnishd with a second, named address, at the loopback, and give it to the manager
# (`varnish: {http: "127.0.0.1:6083", …}`); let the lurker work early, and bound the list of bans for good:
#
#     varnishd -a public=:6081 -a tercet=127.0.0.1:6083 -i ZONE \
#       -p ban_lurker_age=1 -p ban_lurker_batch=100 -p ban_cutoff=5000 …
#
# A PURGE counts at that address alone. A list of private networks would not do: a router in front forwards
# every method from its own private address, and with that anybody on the internet could purge.
#
# The header X-Tercet-As says how a purge meets the site's vcl_recv. None of them reaches a backend.
#
#     (missing)   The purge skips it: the address is purged as it is written.
#     visitor     The purge passes it as a GET, and removes the page that this visitor would get.
#     unchanged   Likewise, but the answer is 412 unless the site's rules look the address up as it is written.
#     purge       The purge passes it as a PURGE, with the headers that the operator has listed.
#     locate      Nothing is purged. The answer has the address under which a visitor's page is cached, for a ban.
#                 This one also works at other addresses, because a Varnish in a container has none for purges.
#
# A request with X-Tercet-Probe works on test pages, with which the manager proves that purging works. With
# X-Tercet-Visit it caches such a page (`fetch`) or looks it up (`look`), as a visitor would. At any other address that
# visit is a PURGE, and counts only while the manager has switched `tercet_probes` on, over the command line.

# By other names: many a site has an acl that is called `purge`, and imports `std`.
import purge as tercet_purge;
import std as tercet_std;
# Varnish finds no methods of an object whose module has another name.
import directors;

acl tercet_neighbours {
  "127.0.0.0"/8;
  "10.0.0.0"/8;
  "100.64.0.0"/10;
  "172.16.0.0"/12;
  "192.168.0.0"/16;
}

# An empty director is sick, unless `backend.set_health` says otherwise. So only the owner of Varnish's secret can
# allow test pages, which an address cannot ensure: a visitor's plain TCP connection may come from the manager's.
sub vcl_init {
  new tercet_probes = directors.round_robin();
}

sub vcl_recv {
  if (req.restarts == 0) {
    unset req.http.X-Tercet-Locating;
    unset req.http.X-Tercet-Visiting;
  }
  if (local.socket != "tercet") {
    # Varnish appends the client to X-Forwarded-For, so a comma means that a proxy forwarded the request.
    if (req.method == "PURGE" && client.ip ~ tercet_neighbours && req.http.X-Forwarded-For !~ ",") {
      if (req.http.X-Tercet-As == "locate") {
        call tercet_recv_locate;
      } else if (req.http.X-Tercet-Probe && req.http.X-Tercet-Visit && tercet_std.healthy(tercet_probes.backend())) {
        call tercet_recv_visit;
      }
    }
    # Also those by which the rules of many a site take purges from private networks.
    if (req.method == "PURGE" || req.method == "BAN" || req.method == "REFRESH") {
      return (synth(405, "Method Not Allowed"));
    }
    # Is Varnish itself well? For whatever stands in front; it says nothing of the backends.
    if (req.url == "/.tercet/varnish") {
      return (synth(200, "Varnish is healthy"));
    }
    # The built-in rules do this last, which a site's own rules may never come to; a purge is for the host in small
    # letters.
    if (req.http.host) {
      set req.http.host = req.http.host.lower();
    }
  } else if (req.http.X-Tercet-In-Site || req.http.X-Tercet-Visiting || req.http.X-Tercet-Locating) {
    # The site's rules have restarted the request, and go on with it.
  } else if (req.http.X-Tercet-Probe && req.http.X-Tercet-Visit) {
    call tercet_recv_visit;
  } else if (req.http.X-Tercet-As == "locate") {
    call tercet_recv_locate;
  } else {
    call tercet_recv_purge;
  }
}

sub tercet_recv_locate {
  set req.http.X-Tercet-Locating = "yes";
  set req.http.host = req.http.host.lower();
  set req.method = "GET";
  set req.hash_always_miss = true;
}

sub tercet_recv_visit {
  set req.http.X-Tercet-Visiting = req.http.X-Tercet-Visit;
  set req.http.X-Forwarded-For = "192.0.2.1, " + req.http.X-Forwarded-For;
  set req.method = "GET";
}

sub tercet_recv_purge {
  if (req.restarts == 0) {
    if (req.method != "PURGE") {
      return (synth(403, "This address is for purging"));
    }
    if (req.http.xkey-purge || req.http.xkey-softpurge) {
      # tercet-xkey.vcl is not here, or it would have answered; the manager bans instead.
      return (synth(501, "Without xkey"));
    }
    # The built-in rules do this for every other request before it is hashed.
    set req.http.host = req.http.host.lower();
    # Several addresses in one request: the first as ever, the others one after the other, each after a restart.
    if (req.http.X-Tercet-More) {
      set req.http.X-Tercet-Several = "yes";
    }
  } else if (req.http.X-Tercet-More) {
    set req.url = regsub(req.http.X-Tercet-More, " .*", "");
    if (req.http.X-Tercet-More ~ " ") {
      set req.http.X-Tercet-More = regsub(req.http.X-Tercet-More, "^[^ ]* ", "");
    } else {
      unset req.http.X-Tercet-More;
    }
  }
  # These look the page up in any variant: while it is being fetched, the lookup waits. The others wait for nothing.
  set req.hash_ignore_vary = true;
  set req.hash_always_miss = !(req.http.X-Tercet-At-Once || req.http.X-Tercet-Settle) || req.http.X-Tercet-Now;
  # An address passes the site's rules once: they may rewrite it again each time.
  if (req.http.X-Tercet-As && (req.restarts == 0 || req.http.X-Tercet-Several)) {
    set req.http.X-Tercet-In-Site = "yes";
    set req.http.X-Tercet-Written = req.http.host + " " + req.url;
    if (req.http.X-Tercet-As != "purge") {
      set req.method = "GET";
    }
  } else if (req.hash_always_miss) {
    # Removes the object with all its variants, grace and keep included.
    return (purge);
  } else {
    return (hash);
  }
}

# The site's rules have led to a lookup.
sub tercet_looked_up {
  if (req.http.X-Tercet-In-Site) {
    unset req.http.X-Tercet-In-Site;
    if (req.http.X-Tercet-As == "unchanged" && req.http.X-Tercet-Written != req.http.host + " " + req.url) {
      return (synth(412, "Rewritten"));
    }
  }
}

# Questions end here, before a backend is asked.
sub tercet_answer {
  if (req.http.X-Tercet-Locating) {
    return (synth(233, "Located"));
  }
  if (req.http.X-Tercet-Visiting) {
    return (synth(230, "Not cached"));
  }
}

sub vcl_hash {
  if (req.http.X-Tercet-Visiting || (req.http.X-Tercet-Probe && local.socket == "tercet")) {
    # The prefix keeps the token from standing for a value that the site's rules hash, such as a scheme.
    hash_data("tercet test page " + req.http.X-Tercet-Probe);
  }
}

# On to the next address of the request, or to its end. The answers for one and for several differ: an older tercet.vcl,
# which purges but the first, answers 200. Those to a purge at once say whether more is to be done: an older one knows
# no such thing, and purges plainly.
sub tercet_next {
  if (req.http.X-Tercet-More) {
    return (restart);
  }
  if (req.http.X-Tercet-At-Once && req.http.X-Tercet-Several) {
    if (req.http.X-Tercet-Unsettled) {
      return (synth(218, "Purged"));
    }
    return (synth(217, "Purged and settled"));
  }
  if (req.http.X-Tercet-At-Once) {
    if (req.http.X-Tercet-Unsettled) {
      return (synth(211, "Purged"));
    }
    return (synth(210, "Purged and settled"));
  }
  if (req.http.X-Tercet-Several) {
    return (synth(207, "Purged"));
  }
  return (synth(200, "Purged"));
}

# The lookup found something, which is purged.
sub tercet_found {
  # At once: another variant may be on its way. The manager comes back for it.
  if (req.http.X-Tercet-At-Once) {
    set req.http.X-Tercet-Unsettled = "yes";
    call tercet_next;
  }
  # Settling: what came in meanwhile was fetched before the purge, or while it was made, and there may be more of that.
  # For several not enough restarts are left.
  if (!req.http.X-Tercet-Several && req.restarts < 3) {
    return (restart);
  }
  return (synth(409, "Once more, alone"));
}

sub vcl_purge {
  if (local.socket == "tercet") {
    call tercet_looked_up;
    if (req.http.X-Tercet-Now) {
      unset req.http.X-Tercet-Now;
      return (restart);
    }
    call tercet_next;
  }
}

sub vcl_hit {
  if (req.http.X-Tercet-Visiting) {
    return (synth(231, "Cached"));
  }
  call tercet_answer;
  if (local.socket == "tercet") {
    call tercet_looked_up;
    tercet_purge.hard();
    call tercet_found;
  }
}

sub vcl_miss {
  if (req.http.X-Tercet-Visiting == "fetch") {
    return (fetch);
  }
  call tercet_answer;
  if (local.socket == "tercet") {
    call tercet_looked_up;
    # A page may be kept beyond its grace, to be asked for whether it has changed.
    tercet_purge.hard();
    # Said to be uncacheable, it is fetched by several at the same time, and the lookup waits for none of them.
    if (req.is_hitmiss) {
      call tercet_found;
    }
    call tercet_next;
  }
}

sub vcl_pass {
  call tercet_answer;
  if (local.socket == "tercet") {
    if (!req.is_hitpass) {
      return (synth(200, "Never cached"));
    }
    call tercet_looked_up;
    # The lookup ended at a note that the page is to be passed, and saw nothing else. Only a plain purge removes that.
    if (!req.http.X-Tercet-At-Once && !req.http.X-Tercet-Several && req.restarts < 2) {
      set req.http.X-Tercet-Now = "yes";
      return (restart);
    }
    return (synth(409, "Otherwise"));
  }
}

sub vcl_pipe {
  call tercet_answer;
  if (local.socket == "tercet") {
    return (synth(200, "Never cached"));
  }
}

sub vcl_synth {
  if (req.http.X-Tercet-Locating) {
    set resp.status = 233;
    set resp.http.X-Tercet-Located = req.http.host + " " + req.url;
    set resp.body = "";
    return (deliver);
  }
  if (req.http.X-Tercet-Visiting) {
    # If the site's rules have answered, this visitor gets no cached page.
    if (resp.status != 231) {
      set resp.status = 230;
    }
    set resp.body = "";
    return (deliver);
  }
  if (resp.status == 405) {
    set resp.http.Allow = "GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS";
  }
  if (local.socket == "tercet") {
    # The site's rules have answered, passed or piped the request, so this visitor gets no cached page.
    if (req.http.X-Tercet-In-Site) {
      if (req.http.X-Tercet-As == "unchanged") {
        set resp.status = 412;
      } else if (req.http.X-Tercet-As == "visitor" && req.http.X-Tercet-At-Once) {
        set resp.status = 210;
      } else if (req.http.X-Tercet-As == "visitor") {
        set resp.status = 200;
      }
    }
    # Nobody reads a page here.
    set resp.body = "";
    return (deliver);
  }
}

# When the fetch began: bans are repeated for what was on its way when they came, and spare what was asked for later. And
# the address by which the page is cached: a site's rules may ask the backend for another one.
sub vcl_backend_fetch {
  set bereq.http.x-tercet-began = tercet_std.integer(time = now);
  if (bereq.retries == 0) {
    set bereq.http.x-tercet-url = bereq.url;
    set bereq.http.x-tercet-host = bereq.http.host;
  }
  if (local.socket == "tercet" || bereq.http.X-Tercet-Visiting) {
    return (error(230, "Not cached"));
  }
}

# Kept on the object, a ban can be tested by the lurker thread, which sees objects and no requests; bans on
# `req.*` would wait for a request to every object and pile up.
sub tercet_name_page {
  if (bereq.http.x-tercet-url ~ "^.{8192}.") {
    # No purge can name an address as long as this, so its page is not kept. And on a text of such a length the
    # regular expression of a ban may take more steps than Varnish survives.
    set beresp.uncacheable = true;
    unset beresp.http.x-url;
  } else {
    set beresp.http.x-url = bereq.http.x-tercet-url;
  }
  set beresp.http.x-host = bereq.http.x-tercet-host;
  # A ban sees but the first header of a name.
  tercet_std.collect(beresp.http.xkey, " ");
  tercet_std.collect(beresp.http.X-Ids-Involved, "");
  # What has not changed since is as old as it was.
  if (!beresp.was_304) {
    set beresp.http.x-tercet-began = bereq.http.x-tercet-began;
    set beresp.http.x-tercet-timed = "yes";
  }
}

sub vcl_backend_response {
  call tercet_name_page;
}

# A site's rules may cache a page that they make up. So does a probe.
sub vcl_backend_error {
  call tercet_name_page;
  if (local.socket == "tercet" || bereq.http.X-Tercet-Visiting) {
    # A ban of test pages names this too, and so spares the real pages at their addresses.
    set beresp.http.x-tercet-probe = bereq.http.X-Tercet-Probe;
    set beresp.ttl = 30s;
    set beresp.grace = 0s;
    set beresp.keep = 0s;
    return (deliver);
  }
}

sub vcl_deliver {
  if (local.socket == "tercet" || req.http.X-Tercet-Visiting) {
    return (deliver);
  }
  unset resp.http.x-url;
  unset resp.http.x-host;
  unset resp.http.x-tercet-began;
  unset resp.http.x-tercet-timed;
  # Tags are for caches.
  unset resp.http.xkey;
  unset resp.http.X-Ids-Involved;
  if (obj.hits > 0) {
    set resp.http.X-Cache = "HIT";
  } else {
    set resp.http.X-Cache = "MISS";
  }
  # The name given to varnishd with -i.
  set resp.http.X-Cache-Zone = server.identity;
}
