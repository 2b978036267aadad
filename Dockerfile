# One image with all four programs: conclave-node, conclave-gateway, conclave-discovery and conclavectl.
#
#   docker build -t conclave .            (add --build-arg NODE_TAG=... to use another Node.js image)
#   docker buildx build --platform linux/amd64,linux/arm64 -t REGISTRY/conclave --push .
#   docker build --target etcd -t REGISTRY/etcd:VERSION .      (replaces etcd's image, also for kubeadm)
#
# Every stage runs on the target platform, because npm selects the native addons for it and V8's code cache is
# specific to it. Building for another platform therefore needs emulation or a builder of that platform.
#
# The container runs as the user `node` by default. It also runs under any other uid, and with a read-only root file
# system. It stores data in /data, optional certificates in /certs and optional backups in /backup.
# Run it with an init process: `docker run --init`, or `init: true` in a Compose file.
ARG NODE_TAG=24.24.0-bookworm-slim

# Keep only the package manifests, so that a source change does not invalidate the dependency layer.
FROM node:${NODE_TAG} AS manifests
COPY . /src
RUN find /src/apps /src/libs -type f ! -name package.json -delete

FROM node:${NODE_TAG} AS build
# The build loads the RocksDB addon, which requires libatomic.
RUN --mount=type=cache,target=/var/cache/apt,sharing=locked --mount=type=cache,target=/var/lib/apt,sharing=locked \
  apt-get update && apt-get install -y --no-install-recommends libatomic1
WORKDIR /src
COPY --from=manifests /src/package.json /src/package-lock.json /src/.npmrc ./
COPY --from=manifests /src/apps apps
COPY --from=manifests /src/libs libs
COPY --from=manifests /src/tools/ensure-deps.mjs tools/
RUN --mount=type=cache,target=/root/.npm node tools/ensure-deps.mjs
COPY . .
# The commit that the programs report, if the build context is not a Git clone.
ARG CONCLAVE_COMMIT
RUN node tools/run.cjs tools/build/bundle.ts \
  && node tools/run.cjs tools/release/image-files.ts /image \
  && node tools/run.cjs tools/release/code-cache.ts /image/dist \
  && cp deploy/start-node.sh /image && chmod -R a+rX /image

FROM node:${NODE_TAG} AS runtime
# A new volume inherits the mode of its mount point, so these directories are writable by any uid, like /tmp.
# Compose files for etcd commonly use those on the last line.
RUN --mount=type=cache,target=/var/cache/apt,sharing=locked --mount=type=cache,target=/var/lib/apt,sharing=locked \
  apt-get update && apt-get install -y --no-install-recommends libatomic1 \
  && mkdir -m 1777 /data /backup /certs && cd /certs && mkdir -m 1777 authority clients discovery gateway member \
  && chown -R node:node /data /backup /certs \
  && mkdir -p -m 1777 /etcd /etcd-data /etcd_data /var/lib/etcd /bitnami/etcd
COPY --from=build /image /opt/conclave/
# Talos and others run etcd's commands by their paths in etcd's image.
RUN cd /opt/conclave/bin && ln -s conclave-node etcd && ln -s conclavectl etcdctl && ln -s conclavectl etcdutl \
  && ln -s /opt/conclave/bin/etcd* /usr/local/bin/
# tools/release/node-options.ts explains the option.
ENV PATH=/opt/conclave/bin:$PATH NODE_ENV=production NODE_OPTIONS=--v8-pool-size=0

# A replacement for etcd's own image. Like that image, it runs as root, which owns the existing keys and data.
FROM runtime AS etcd
EXPOSE 2379 2380
CMD ["etcd"]

FROM runtime
# The uid of `node`. Kubernetes can enforce `runAsNonRoot` only for a numeric user.
USER 1000:1000
WORKDIR /data
VOLUME /data
EXPOSE 2379 2380 8087
# Checks http://127.0.0.1:2379/health. Set HEALTH_URL for another port, for TLS, or for the discovery service.
HEALTHCHECK --interval=5s --timeout=3s --start-period=20s --retries=3 \
  CMD ["node", "/opt/conclave/healthcheck.js"]
CMD ["sh", "/opt/conclave/start-node.sh"]
