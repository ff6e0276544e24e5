# A coordinator and nodes, as many as you like. From the checkout's top directory:
#   docker compose -f Cluster/compose.yaml up --scale node=5
services:
  coordinator:
    image: ignareo
    build:
      context: ..
      dockerfile: Cluster/Dockerfile
    command: [coordinator, --name, coordinator]
    # For this machine alone: any client that reaches the port may submit.
    ports: ["127.0.0.1:55555:55555"]
    volumes: ["data:/var/lib/ignareo"]
    restart: unless-stopped
    # Running work may finish: longer than --drain-timeout.
    stop_grace_period: 45s

  node:
    image: ignareo
    command: [node, --join, "coordinator:7946"]
    depends_on: [coordinator]
    deploy:
      replicas: 3
    restart: unless-stopped
    stop_grace_period: 45s

volumes:
  data:
