# Conclave in one image: conclave-node, conclave-gateway, conclave-discovery, conclavectl.
#
#   docker build -t conclave .            (--build-arg NODE_TAG=... for another Node)
#
# It runs as the user `node`, keeps data under /data (and certificates, if any, under /certs), and needs an init as PID 1: `docker run --init`, or
# `init: true` in a compose file.
ARG NODE_TAG=24-bookworm-slim

# Only what an installation reads, so that a change of source does not install everything again.
FROM node:${NODE_TAG} AS manifests
COPY . /src
RUN find /src/apps /src/libs -type f ! -name package.json -delete

FROM node:${NODE_TAG} AS build
# RocksDB's binding is loaded once while building, and needs it.
RUN --mount=type=cache,target=/var/cache/apt,sharing=locked --mount=type=cache,target=/var/lib/apt,sharing=locked \
  apt-get update && apt-get install -y --no-install-recommends libatomic1
WORKDIR /src
COPY --from=manifests /src/package.json /src/package-lock.json /src/.npmrc ./
COPY --from=manifests /src/apps apps
COPY --from=manifests /src/libs libs
COPY --from=manifests /src/tools/ensure-deps.mjs /src/tools/link-rooms.mjs tools/
RUN --mount=type=cache,target=/root/.npm node tools/ensure-deps.mjs
COPY . .
RUN node tools/bundle.mjs && node tools/image-files.mjs /image && node tools/code-cache.mjs /image/dist

FROM node:${NODE_TAG}
RUN --mount=type=cache,target=/var/cache/apt,sharing=locked --mount=type=cache,target=/var/lib/apt,sharing=locked \
  apt-get update && apt-get install -y --no-install-recommends libatomic1 \
  && mkdir -m 0700 /data /certs && cd /certs && mkdir -m 0700 authority clients discovery gateway member \
  && chown -R node:node /data /certs
COPY --from=build /image /src/deploy/start-node.sh /opt/conclave/
ENV PATH=/opt/conclave/bin:$PATH NODE_ENV=production
USER node
WORKDIR /data
VOLUME /data
EXPOSE 2379 2380 8087
# Without a URL (HEALTH_URL) it asks the port that all three programs serve health on by default.
HEALTHCHECK --interval=5s --timeout=3s --start-period=20s --retries=3 \
  CMD ["node", "/opt/conclave/healthcheck.js"]
CMD ["sh", "/opt/conclave/start-node.sh"]
