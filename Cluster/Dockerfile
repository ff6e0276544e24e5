# The program ignareo in an image of its own, without Swift. From the checkout's top folder:
#   docker build -t ignareo -f Cluster/Dockerfile .
FROM swift:6.3-bookworm AS build
# The newest of a release's packages, whatever their versions.
# hadolint ignore=DL3008
RUN apt-get update \
  && apt-get install -y --no-install-recommends libcurl4-openssl-dev libssl-dev \
  && rm -rf /var/lib/apt/lists/*
WORKDIR /source
COPY . .
RUN swift build -c release --static-swift-stdlib -debug-info-format none --product ignareo \
  && strip --strip-all -o /ignareo .build/release/ignareo

FROM debian:12-slim
# curl brings libcurl, and asks for the member's health.
# hadolint ignore=DL3008
RUN apt-get update \
  && apt-get install -y --no-install-recommends ca-certificates curl libssl3 publicsuffix tzdata \
  && rm -rf /var/lib/apt/lists/* \
  && useradd --system --uid 10001 --home-dir /var/lib/ignareo ignareo \
  && install -d -m 770 -o ignareo -g root /var/lib/ignareo
COPY --from=build /ignareo /usr/local/bin/ignareo
# Some clusters give each container a user that no image knows, with the group root.
USER 10001
WORKDIR /var/lib/ignareo
VOLUME /var/lib/ignareo
# A container has an address of its own: both roles listen on all of it, on the same ports. So a member needs
# credentials, or IGNAREO_INSECURE=true.
ENV IGNAREO_HTTP=0.0.0.0:55555 IGNAREO_GOSSIP=0.0.0.0:7946
EXPOSE 55555 7946 7946/udp
# Docker may give each container a proxy, which could not reach the member.
HEALTHCHECK --interval=10s --timeout=5s --start-period=10s \
  CMD ["sh", "-c", "export no_proxy='*'; curl -fsS $IGNAREO_HTTP/healthz || curl -fsSk https://$IGNAREO_HTTP/healthz"]
ENTRYPOINT ["ignareo"]
CMD ["help"]
