# Two coordinators on PostgreSQL, one active and one standby, and nodes. From the checkout's top directory:
#   PGPASSWORD=… docker compose -f Cluster/compose-failover.yaml up
#   ignareo nodes --coordinator 127.0.0.1:55555,127.0.0.1:55556
# On one machine this shows a failover and no more. In production, each coordinator has a machine of its own, and the
# database has a synchronous replica.
x-coordinator: &coordinator
  image: ignareo
  environment:
    # The members have no credentials, so the coordinators' ports are published only on loopback.
    IGNAREO_INSECURE: "true"
    IGNAREO_JOURNAL: postgres://ignareo@database/ignareo
    IGNAREO_JOURNAL_NAME: main
    IGNAREO_JOURNAL_KEY_FILE: /etc/ignareo/journal/key
    PGPASSWORD: ${PGPASSWORD:?set PGPASSWORD to a password for the database}
  volumes: ["key:/etc/ignareo/journal:ro"]
  depends_on:
    database: {condition: service_healthy}
    key: {condition: service_completed_successfully}
  restart: unless-stopped
  stop_grace_period: 45s

services:
  database:
    image: postgres:17
    environment:
      POSTGRES_USER: ignareo
      POSTGRES_PASSWORD: ${PGPASSWORD:?set PGPASSWORD to a password for the database}
    volumes: ["database:/var/lib/postgresql/data"]
    healthcheck:
      # Over TCP, because the server that initializes the volume listens only on its socket.
      test: [CMD, pg_isready, --host, 127.0.0.1, --username, ignareo]
      interval: 2s
      retries: 30
    restart: unless-stopped

  # Creates the key that encrypts secrets in the database, once, and exits.
  key:
    image: ignareo
    build:
      context: ..
      dockerfile: Cluster/Dockerfile
    entrypoint: [sh, -c, "test -s key || (umask 077; ignareo keygen > key)"]
    volumes: ["key:/var/lib/ignareo"]

  coordinator-1:
    <<: *coordinator
    command: [coordinator, --name, coordinator-1]
    ports: ["127.0.0.1:55555:55555"]

  coordinator-2:
    <<: *coordinator
    command: [coordinator, --name, coordinator-2]
    ports: ["127.0.0.1:55556:55555"]

  node:
    image: ignareo
    command: [node, --join, "coordinator-1:7946,coordinator-2:7946"]
    environment: {IGNAREO_INSECURE: "true"}
    depends_on: [coordinator-1, coordinator-2]
    deploy:
      replicas: 3
    restart: unless-stopped
    # A drain lets flows and workers finish, which may take an hour.
    stop_grace_period: 65m

volumes:
  database:
  key:
