# Builds the five graftd images, which share all layers and differ only in their entrypoint.
#   docker build -f container/Dockerfile --target raft-demo -t raft-demo .
# BuildKit is required: set DOCKER_BUILDKIT=1 before Docker 23. scripts/build.sh builds all images.
#
# BASE is debian:bookworm-slim or, without access to a registry, the image of scripts/base-image.sh.
# If container/offline contains packages and a binary, nothing is downloaded; see its README.md.
ARG BASE=debian:bookworm-slim

FROM ${BASE} AS build
ARG DEBIAN_FRONTEND=noninteractive
WORKDIR /src
COPY scripts/install-deps.sh scripts/
RUN --mount=type=bind,source=container/offline,target=/offline \
    [ -x /offline/graftd ] || { scripts/install-deps.sh && rm -rf /var/lib/apt/lists/*; }
COPY . .
RUN --mount=type=bind,source=container/offline,target=/offline \
    if [ -x /offline/graftd ]; then cp /offline/graftd /graftd; else \
      cmake --preset release && cmake --build --preset release --target graftd && \
      strip -o /graftd build/release/graftd; fi && \
    install -D -m 755 container/entrypoint.sh /image/usr/local/bin/graftd-entrypoint && \
    install -D -m 755 container/health.sh /image/usr/local/bin/graftd-health && \
    install -m 755 container/etcd.sh /image/usr/local/bin/etcd && \
    ln -s /usr/bin/etcdctl /image/usr/local/bin/etcdctl && \
    install -D -m 644 container/debian/copyright /image/usr/share/doc/graftd/copyright && \
    install -m 755 /graftd /image/usr/local/bin/graftd && \
    ln -s graftd /image/usr/local/bin/etcdutl && \
    ln -s /usr/local/bin/graftd /image/raftnode

FROM ${BASE} AS runtime
ARG DEBIAN_FRONTEND=noninteractive
RUN --mount=type=bind,source=container,target=/container \
    sh /container/install-packages.sh
COPY --from=build /image/ /
# All images except chaos and graftd-etcd run as this user. A named volume inherits the ownership of /data.
RUN useradd --uid 10001 --home-dir /data --no-create-home --shell /bin/bash graftd && \
    install -d -o graftd -g graftd /data
WORKDIR /data
VOLUME /data
EXPOSE 11000 12000 8090 2379 2380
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
