# Builds the graftd images, which share all layers and differ only in their entrypoint. The last one is
# the demo, and --target selects another. scripts/build.sh builds all of them.
#   docker build -f container/Dockerfile -t graftd-demo .
# This file uses nothing that needs BuildKit, so it also works with Podman and without Docker's buildx.
#
# Debian 12. Without access to a registry, use the image of scripts/base-image.sh and a prebuilt graftd.
ARG BASE=docker.io/library/debian:bookworm-slim
# Debian 12 with micromamba, which installs the compiler. With a prebuilt graftd, BASE is enough.
ARG BUILD_BASE=docker.io/mambaorg/micromamba:2-debian12-slim

# The compiler and the libraries. This is also the development container (.devcontainer).
FROM ${BUILD_BASE} AS toolchain
USER root
ENTRYPOINT []
# The path of a prebuilt graftd in the context. With it, nothing is compiled (scripts/build.sh --binary).
ARG BINARY=
# Further groups of scripts/install-deps.sh.
ARG PACKAGE_GROUPS=
COPY scripts/install-toolchain.sh scripts/install-deps.sh /usr/local/src/
RUN [ -n "$BINARY" ] || { bash /usr/local/src/install-toolchain.sh && \
      bash /usr/local/src/install-deps.sh $PACKAGE_GROUPS && rm -rf /var/lib/apt/lists/*; }
RUN useradd --uid 1000 --create-home --shell /bin/bash developer

FROM toolchain AS build
ARG BINARY=
WORKDIR /src
COPY . .
RUN if [ -n "$BINARY" ]; then cp "$BINARY" /graftd; else \
      export CCACHE_DISABLE=1 && cmake --preset release && cmake --build --preset release --target graftd && \
      strip -o /graftd build/release/graftd && rm -r build; fi
RUN install -D -m 755 container/entrypoint.sh /image/usr/local/bin/graftd-entrypoint && \
    install -D -m 755 container/health.sh /image/usr/local/bin/graftd-health && \
    install -m 755 container/etcd.sh /image/usr/local/bin/etcd && \
    ln -s /usr/bin/etcdctl /image/usr/local/bin/etcdctl && \
    install -D -m 644 container/debian/copyright /image/usr/share/doc/graftd/copyright && \
    install -m 755 /graftd /image/usr/local/bin/graftd && \
    ln -s graftd /image/usr/local/bin/etcdutl && \
    ln -s /usr/local/bin/graftd /image/raftnode

FROM ${BASE} AS runtime
COPY container/install-packages.sh /usr/local/src/
RUN sh /usr/local/src/install-packages.sh
COPY --from=build /image/ /
# All images except chaos and graftd-etcd run as this user. A named volume inherits the ownership of /data.
RUN useradd --uid 10001 --home-dir /data --no-create-home --shell /bin/bash graftd && \
    install -d -o graftd -g graftd /data
WORKDIR /data
VOLUME /data
# Only etcd's ports, as in etcd's image. The original demo starts nodes without TLS with `docker run -P`,
# which publishes every exposed port on all of the host's addresses.
EXPOSE 2379 2380
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=2s --timeout=3s --start-period=20s --retries=5 CMD ["graftd-health"]

FROM runtime AS raft-demo
ENTRYPOINT ["graftd-entrypoint", "node"]

FROM runtime AS raft-client
ENTRYPOINT ["graftd-entrypoint", "client"]

FROM runtime AS vizor
ENTRYPOINT ["graftd-entrypoint", "vizor", "serve"]

FROM runtime AS chaos
ENTRYPOINT ["graftd-entrypoint", "chaos"]

FROM runtime AS graftd-etcd
ENTRYPOINT ["graftd-entrypoint", "etcd"]

FROM runtime AS graftd-demo
ENTRYPOINT ["graftd-entrypoint", "demo"]
