# Two backends that move to the other zone, for scenario files that scale them. See simulations/real-zones.md.

services:
  backend:
    deploy: {mode: replicated, replicas: 2}
