# Two backends that move to the other zone, for scenario files that scale them. See deploy/docs/chaos.md.

services:
  backend:
    deploy: {mode: replicated, replicas: 2}
