# The lab's issuer, Pebble, has an authority of its own. `deploy/lab issuer env` prints the variable.

configs:
  issuer: {file: "${ACME_AUTHORITY:?}"}

x-certificates:
  site: {authority: issuer}
