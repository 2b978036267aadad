# A complete cluster on one machine: a discovery service, three members that bootstrap through it, two gateways,
# and NATS for the change feed.
#
#   docker compose up -d --wait                      Clients connect to 127.0.0.1:2379 or 127.0.0.1:2389.
#   sh deploy/rolling-update.sh                      Applies a new image or new variables without downtime.
#
# Put settings in a file named .env. The servers receive all of them, such as CONCLAVE_QUOTA_BACKEND_BYTES or
# CONCLAVE_GATEWAY_LOG_LEVEL. docs/reference/configuration.md lists the variables of this file, and
# docs/getting-started/docker-compose.md is its guide. deploy/compose/base.yml has the details of each kind of
# service. Requires Compose 2.24 or later.

services:
  # The members find each other here at their first start. In a new stack, the servers replace conclave-compose with
  # the token that `setup` has generated.
  discovery:
    <<: &conclave
      image: ${CONCLAVE_IMAGE:-conclave:local}
      build: .
      logging: &logging { driver: '${LOG_DRIVER:-}' }
      # The first file passes on the settings of `--env-file` and of the shell. .env overrides them.
      env_file:
        [{ path: deploy/compose/settings.env, required: false }, { path: .env, required: false }]
    extends: { file: deploy/compose/base.yml, service: discovery }
    depends_on: &needs-setup
      setup: { condition: service_completed_successfully }
    environment:
      CONCLAVE_DISCOVERY_INITIAL_TOKENS: ${CONCLAVE_TOKEN:-conclave-compose}=3
      CONCLAVE_DISCOVERY_TOKEN_TTL: '0'
    ports: ['${DISCOVERY_PUBLISH_ADDRESS:-127.0.0.1}:${DISCOVERY_PORT:-8087}:8087']
    volumes: ['discovery-data:/data', 'gateway-defaults:/gateway-defaults:ro']

  # The members store the data. No service may depend on one, because `docker compose up SERVICE` also recreates the
  # dependencies that have changed.
  node1: &node
    <<: *conclave
    extends: { file: deploy/compose/base.yml, service: member }
    depends_on: &needs-discovery
      discovery: { condition: service_healthy }
    environment:
      CONCLAVE_NAME: node1
      CONCLAVE_HOST_ALIASES: ${COMPOSE_PROJECT_NAME}-node1-1,${CONCLAVE_HOST_ALIASES:-}
      CONCLAVE_ADVERTISE_CLIENT_URLS: http://node1:2379
      CONCLAVE_INITIAL_ADVERTISE_PEER_URLS: http://node1:2380
      CONCLAVE_DISCOVERY: ${NODE1_DISCOVERY-http://discovery:8087/${CONCLAVE_TOKEN:-conclave-compose}}
      CONCLAVE_INITIAL_CLUSTER: ${NODE1_INITIAL_CLUSTER:-}
      CONCLAVE_INITIAL_CLUSTER_STATE: ${NODE1_INITIAL_CLUSTER_STATE:-new}
    volumes:
      - node1-data:/data
      - &stack stack:/stack
      - &backup ${CONCLAVE_BACKUP_VOLUME:-backup-data}:/backup
      # The key has the same path in the container as on the host.
      - &backup-key ${CONCLAVE_BACKUP_KEY_FILE:-/dev/null}:${CONCLAVE_BACKUP_KEY_FILE:-/run/no-backup-key}:ro

  node2:
    <<: *node
    environment:
      CONCLAVE_NAME: node2
      CONCLAVE_HOST_ALIASES: ${COMPOSE_PROJECT_NAME}-node2-1,${CONCLAVE_HOST_ALIASES:-}
      CONCLAVE_ADVERTISE_CLIENT_URLS: http://node2:2379
      CONCLAVE_INITIAL_ADVERTISE_PEER_URLS: http://node2:2380
      CONCLAVE_DISCOVERY: ${NODE2_DISCOVERY-http://discovery:8087/${CONCLAVE_TOKEN:-conclave-compose}}
      CONCLAVE_INITIAL_CLUSTER: ${NODE2_INITIAL_CLUSTER:-}
      CONCLAVE_INITIAL_CLUSTER_STATE: ${NODE2_INITIAL_CLUSTER_STATE:-new}
    volumes: ['node2-data:/data', *stack, *backup, *backup-key]

  node3:
    <<: *node
    environment:
      CONCLAVE_NAME: node3
      CONCLAVE_HOST_ALIASES: ${COMPOSE_PROJECT_NAME}-node3-1,${CONCLAVE_HOST_ALIASES:-}
      CONCLAVE_ADVERTISE_CLIENT_URLS: http://node3:2379
      CONCLAVE_INITIAL_ADVERTISE_PEER_URLS: http://node3:2380
      CONCLAVE_DISCOVERY: ${NODE3_DISCOVERY-http://discovery:8087/${CONCLAVE_TOKEN:-conclave-compose}}
      CONCLAVE_INITIAL_CLUSTER: ${NODE3_INITIAL_CLUSTER:-}
      CONCLAVE_INITIAL_CLUSTER_STATE: ${NODE3_INITIAL_CLUSTER_STATE:-new}
    volumes: ['node3-data:/data', *stack, *backup, *backup-key]

  # Clients connect to the gateways, which wait for the members by themselves.
  gateway1: &gateway-service
    <<: *conclave
    extends: { file: deploy/compose/base.yml, service: gateway }
    depends_on: *needs-discovery
    environment: &gateway
      CONCLAVE_GATEWAY_NAME: gateway1
      CONCLAVE_GATEWAY_HOST_ALIASES: conclave,host.docker.internal,${COMPOSE_PROJECT_NAME}-gateway1-1,${CONCLAVE_GATEWAY_HOST_ALIASES:-}
      CONCLAVE_GATEWAY_DISCOVERY: http://discovery:8087/${CONCLAVE_TOKEN:-conclave-compose}
      # Used while the discovery service is down or does not know the members.
      CONCLAVE_GATEWAY_ENDPOINTS: http://node1:2380,http://node2:2380,http://node3:2380
    ports: ['${PUBLISH_ADDRESS:-127.0.0.1}:${GATEWAY1_PORT:-2379}:2379']
    volumes: ['gateway-defaults:/gateway-defaults:ro']
    networks:
      default:
      clients: { aliases: [conclave] }

  gateway2:
    <<: *gateway-service
    environment:
      <<: *gateway
      CONCLAVE_GATEWAY_NAME: gateway2
      CONCLAVE_GATEWAY_HOST_ALIASES: conclave,host.docker.internal,${COMPOSE_PROJECT_NAME}-gateway2-1,${CONCLAVE_GATEWAY_HOST_ALIASES:-}
    ports: ['${PUBLISH_ADDRESS:-127.0.0.1}:${GATEWAY2_PORT:-2389}:2379']

  # Stores the change feed.
  nats:
    image: nats:2.15-alpine
    logging: *logging
    extends: { file: deploy/compose/base.yml, service: nats }
    depends_on: *needs-setup
    networks: [default, clients]
    ports: ['${PUBLISH_ADDRESS:-127.0.0.1}:${NATS_PORT:-4222}:4222']
    volumes:
      - ./deploy/nats:/etc/nats:ro
      - nats-data:/data
      - stack:/stack:ro

  # Runs before every start. It provides the secrets and the defaults of a new stack, and reports ignored settings.
  setup:
    <<: *conclave
    extends: { file: deploy/compose/base.yml, service: setup }
    volumes:
      - stack:/backup
      - gateway-defaults:/gateway-defaults
      - discovery-data:/data:ro
      - .:/project

  # docker compose run --rm conclavectl doctor
  conclavectl:
    <<: *conclave
    profiles: [tools]
    extends: { file: deploy/compose/base.yml, service: conclavectl }
    environment:
      CONCLAVECTL_ENDPOINTS: http://node1:2379,http://node2:2379,http://node3:2379
    volumes: ['.:/project', *backup, *backup-key]

  # The remaining services run only if COMPOSE_PROFILES lists their profile.

  # These members join the cluster that the first three have bootstrapped, also after they were removed.
  node4:
    <<: *node
    profiles: [five-members]
    environment: &added-member
      CONCLAVE_DISCOVERY: http://discovery:8087/${CONCLAVE_TOKEN:-conclave-compose}
      CONCLAVE_INITIAL_CLUSTER_STATE: existing
      CONCLAVE_REJOIN_AFTER_REMOVAL: 'true'
      CONCLAVE_GROW_TO: ${CONCLAVE_GROW_TO:-5}
      CONCLAVE_NAME: node4
      CONCLAVE_HOST_ALIASES: ${COMPOSE_PROJECT_NAME}-node4-1,${CONCLAVE_HOST_ALIASES:-}
      CONCLAVE_ADVERTISE_CLIENT_URLS: http://node4:2379
      CONCLAVE_INITIAL_ADVERTISE_PEER_URLS: http://node4:2380
    volumes: ['node4-data:/data', *stack, *backup, *backup-key]

  node5:
    <<: *node
    profiles: [five-members]
    environment:
      <<: *added-member
      CONCLAVE_NAME: node5
      CONCLAVE_HOST_ALIASES: ${COMPOSE_PROJECT_NAME}-node5-1,${CONCLAVE_HOST_ALIASES:-}
      CONCLAVE_ADVERTISE_CLIENT_URLS: http://node5:2379
      CONCLAVE_INITIAL_ADVERTISE_PEER_URLS: http://node5:2380
    volumes: ['node5-data:/data', *stack, *backup, *backup-key]

  gateway3:
    <<: *gateway-service
    profiles: [four-gateways]
    environment:
      <<: *gateway
      CONCLAVE_GATEWAY_NAME: gateway3
      CONCLAVE_GATEWAY_HOST_ALIASES: conclave,host.docker.internal,${COMPOSE_PROJECT_NAME}-gateway3-1,${CONCLAVE_GATEWAY_HOST_ALIASES:-}
    ports: ['${PUBLISH_ADDRESS:-127.0.0.1}:${GATEWAY3_PORT:-2399}:2379']

  gateway4:
    <<: *gateway-service
    profiles: [four-gateways]
    environment:
      <<: *gateway
      CONCLAVE_GATEWAY_NAME: gateway4
      CONCLAVE_GATEWAY_HOST_ALIASES: conclave,host.docker.internal,${COMPOSE_PROJECT_NAME}-gateway4-1,${CONCLAVE_GATEWAY_HOST_ALIASES:-}
    ports: ['${PUBLISH_ADDRESS:-127.0.0.1}:${GATEWAY4_PORT:-2409}:2379']

  otel-collector:
    image: otel/opentelemetry-collector-contrib:0.155.0
    logging: *logging
    profiles: [observe]
    restart: unless-stopped
    command: ['--config=/etc/otelcol/otel-collector.yml']
    volumes: ['./deploy/observe/otel-collector.yml:/etc/otelcol/otel-collector.yml:ro']

  prometheus:
    image: prom/prometheus:v3.8.0
    logging: *logging
    profiles: [observe]
    restart: unless-stopped
    command: ['--config.file=/etc/prometheus/prometheus.yml', '--storage.tsdb.path=/prometheus']
    volumes:
      - ./deploy/observe/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./deploy/observe/alerts.yml:/etc/prometheus/alerts.yml:ro
      - prometheus-data:/prometheus
    ports: ['127.0.0.1:${PROMETHEUS_PORT:-9090}:9090']

  grafana:
    image: grafana/grafana:12.3.0
    logging: *logging
    profiles: [observe]
    restart: unless-stopped
    depends_on:
      <<: *needs-setup
      prometheus: { condition: service_started }
    environment:
      GF_SECURITY_ADMIN_PASSWORD__FILE: /stack/grafana-password
    volumes:
      - stack:/stack:ro
      - ./deploy/observe/grafana/provisioning:/etc/grafana/provisioning:ro
      - ./deploy/observe/grafana/dashboards:/etc/grafana/dashboards:ro
      - grafana-data:/var/lib/grafana
    ports: ['127.0.0.1:${GRAFANA_PORT:-3000}:3000']

networks:
  # For the services of other projects. Its only servers are the gateways and NATS.
  clients:
    name: ${CONCLAVE_NETWORK:-${COMPOSE_PROJECT_NAME:-conclave}_clients}

# The default files hold a placeholder, for which `setup` generates a secret.
secrets:
  nats-token:
    file: ${NATS_TOKEN_FILE:-./deploy/secrets/nats-token}
  grafana-password:
    file: ${GRAFANA_PASSWORD_FILE:-./deploy/secrets/grafana-password}

volumes:
  stack:
  gateway-defaults:
  discovery-data:
  node1-data:
  node2-data:
  node3-data:
  node4-data:
  node5-data:
  backup-data:
  nats-data:
  prometheus-data:
  grafana-data:
