# A service in its own Compose project, which writes to Conclave through a gateway as the user `app`.
# In Conclave's directory on the same host, first run:
#
#   docker compose run --rm -v app-credentials:/credentials credentials app

services:
  app:
    image: node:24.24.0-bookworm-slim
    user: '1000'
    init: true
    restart: unless-stopped
    command: [node, /service.js]
    networks: [default, conclave]
    volumes: ['./service.js:/service.js:ro', 'app-credentials:/credentials:ro']

networks:
  conclave: { name: '${CONCLAVE_NETWORK:-conclave_clients}', external: true }

volumes:
  app-credentials: { external: true }
