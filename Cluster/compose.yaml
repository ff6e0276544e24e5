# A coordinator and nodes, as many as you like. From the checkout's top directory:
#   docker compose -f Cluster/compose.yaml up --scale node=5
# The members have no credentials, so the coordinator's port is published only on loopback.
services:
  coordinator:
    image: ignareo
    build:
      context: ..
      dockerfile: Cluster/Dockerfile
    command: [coordinator, --name, coordinator]
    environment: {IGNAREO_INSECURE: "true"}
    ports: ["127.0.0.1:55555:55555"]
    volumes: ["data:/var/lib/ignareo"]
    restart: unless-stopped
    # Longer than the coordinator's drain of 30 s.
    stop_grace_period: 45s

  node:
    image: ignareo
    command: [node, --join, "coordinator:7946"]
    environment: {IGNAREO_INSECURE: "true"}
    depends_on: [coordinator]
    deploy:
      replicas: 3
    restart: unless-stopped
    # A drain lets flows and workers finish, which may take an hour.
    stop_grace_period: 65m

volumes:
  data:
