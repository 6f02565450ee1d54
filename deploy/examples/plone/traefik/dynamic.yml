# The parts of Traefik's routing that labels cannot express.

tls:
  stores:
    default:
      defaultCertificate: {certFile: /run/secrets/site.crt, keyFile: /run/secrets/site.key}

# collective.solr knows a single address. Updates go to the leader only: the follower would lose them at its next
# replication. Searches go to the follower when the leader does not answer.
http:
  routers:
    solr-update: {entryPoints: [solr], rule: "PathPrefix(`/solr/plone/update`)", service: solr-leader}
    solr-search: {entryPoints: [solr], rule: "PathPrefix(`/solr/plone/`)", service: solr-any}
  services:
    solr-any:
      failover:
        service: solr-leader
        fallback: solr-follower
        errors: {status: ["502-504"], maxRequestBodyBytes: 1048576}
    solr-leader:
      loadBalancer:
        servers: [{url: "http://solr-leader:8983"}]
    solr-follower:
      loadBalancer:
        servers: [{url: "http://solr-follower:8983"}]
