# A complete cluster on one machine: a discovery service, three members that bootstrap through it, two gateways,
# and NATS for the change feed.
#
#   docker compose up -d --wait                      Clients connect to 127.0.0.1:2379 or 127.0.0.1:2389.
#   docker compose --profile observe up -d --wait    Adds an OTLP collector, Prometheus and Grafana (127.0.0.1:3000).
#   sh deploy/rolling-update.sh                      Applies a new image or new variables without downtime.
#
# To enable mutual TLS, set COMPOSE_FILE=docker-compose.yml:deploy/secure.yml
#
# Environment variables:
#   CONCLAVE_IMAGE    Image name.
#   CONCLAVE_TOKEN    Discovery token of the cluster.
#   GATEWAY1_PORT, GATEWAY2_PORT, DISCOVERY_PORT, NATS_PORT, PROMETHEUS_PORT, GRAFANA_PORT
#                     Ports published on 127.0.0.1.
#   OTEL_SDK_DISABLED, OTEL_TRACES_SAMPLER_ARG, OTEL_METRIC_EXPORT_INTERVAL
#                     OpenTelemetry settings. Set OTEL_SDK_DISABLED=false to export traces and metrics.
#   CONCLAVE_AUTO_FINALIZE_AFTER
#                     How long an upgrade can be rolled back before it is finalized, such as 24h, or never.
#   CONCLAVE_BACKUP_URL       Enables continuous backup to s3://BUCKET/PREFIX or file:///backup.
#   CONCLAVE_RESTORE_FROM     Starts a new cluster from the backup at this URL. Ignored if the cluster exists.
#   CONCLAVE_BACKUP_KEY_FILE  Absolute path of the file with the backup's encryption key.
#   CONCLAVE_BACKUP_VOLUME    Host directory to mount at /backup, instead of a volume that `down -v` deletes.
#   AWS_*                     Credentials, region and endpoint for S3.
#
# A member that has lost its volume rejoins the cluster by itself. The NODEn_* variables below are needed only to add
# a member by hand, with `conclavectl member replace`. See docs/getting-started/docker-compose.md.

x-conclave: &conclave
  image: ${CONCLAVE_IMAGE:-conclave:local}
  build: .
  init: true
  restart: unless-stopped
  stop_grace_period: 15s
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  read_only: true
  tmpfs: [/tmp]

x-health: &health
  test: ['CMD', 'node', '/opt/conclave/healthcheck.js']
  interval: 3s
  # Includes the start of Node.js, which is slow on a busy machine.
  timeout: 10s
  retries: 5
  start_period: 30s

x-otel: &otel
  OTEL_SDK_DISABLED: ${OTEL_SDK_DISABLED:-true}
  OTEL_EXPORTER_OTLP_ENDPOINT: http://otel-collector:4318
  OTEL_TRACES_SAMPLER: parentbased_traceidratio
  OTEL_TRACES_SAMPLER_ARG: ${OTEL_TRACES_SAMPLER_ARG:-0.01}
  OTEL_METRIC_EXPORT_INTERVAL: ${OTEL_METRIC_EXPORT_INTERVAL:-60000}

x-served: &served
  <<: *otel
  HEALTH_URL: http://127.0.0.1:2381/health

x-member: &member
  <<: *served
  CONCLAVE_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  CONCLAVE_LISTEN_PEER_URLS: http://0.0.0.0:2380
  CONCLAVE_LISTEN_METRICS_URLS: http://0.0.0.0:2381
  CONCLAVE_AUTO_JOIN: 'true'
  CONCLAVE_BACKUP_URL: ${CONCLAVE_BACKUP_URL:-}
  CONCLAVE_BACKUP_KEY_FILE: ${CONCLAVE_BACKUP_KEY_FILE:-}
  CONCLAVE_RESTORE_FROM: ${CONCLAVE_RESTORE_FROM:-}
  # A variable without a value is passed on only if it is set.
  CONCLAVE_AUTO_FINALIZE_AFTER:
  CONCLAVE_BACKUP_MAX_AGE:
  CONCLAVE_RESTORE_BUMP_REVISION:
  CONCLAVE_RESTORE_TIMELINE:
  AWS_ACCESS_KEY_ID:
  AWS_SECRET_ACCESS_KEY:
  AWS_SESSION_TOKEN:
  AWS_REGION:
  AWS_ENDPOINT_URL:
  AWS_EC2_METADATA_DISABLED:

x-gateway: &gateway
  <<: *served
  CONCLAVE_GATEWAY_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  CONCLAVE_GATEWAY_LISTEN_METRICS_URLS: http://0.0.0.0:2381
  CONCLAVE_GATEWAY_DISCOVERY: http://discovery:8087/${CONCLAVE_TOKEN:-conclave-compose}
  # Used while the discovery service is down or does not know the members.
  CONCLAVE_GATEWAY_ENDPOINTS: http://node1:2380,http://node2:2380,http://node3:2380

# No service may depend on a member, because `docker compose up SERVICE` also recreates the dependencies that have
# changed. The gateways wait for the members by themselves.
x-needs-discovery: &needs-discovery
  discovery: { condition: service_healthy }

x-node: &node
  <<: *conclave
  depends_on: *needs-discovery
  secrets: [nats-token]
  healthcheck:
    <<: *health

services:
  discovery:
    <<: *conclave
    command:
      - conclave-discovery
      - --data-dir=/data
      - --initial-tokens=${CONCLAVE_TOKEN:-conclave-compose}=3
      - --token-ttl=0
    environment:
      <<: *served
      CONCLAVE_DISCOVERY_LISTEN_CLIENT_URLS: http://0.0.0.0:8087
      CONCLAVE_DISCOVERY_LISTEN_METRICS_URLS: http://0.0.0.0:2381
      CONCLAVE_DISCOVERY_ADVERTISE_URL: http://discovery:8087
    ports: ['127.0.0.1:${DISCOVERY_PORT:-8087}:8087']
    volumes: ['discovery-data:/data']
    healthcheck:
      <<: *health

  node1:
    <<: *node
    command: &node-command
      - conclave-node
      - --data-dir=/data
      - --metrics=extensive
      - --feed-nats=nats://nats:4222
      - --feed-nats-token-file=/run/secrets/nats-token
    environment:
      <<: *member
      CONCLAVE_NAME: node1
      CONCLAVE_ADVERTISE_CLIENT_URLS: http://node1:2379
      CONCLAVE_INITIAL_ADVERTISE_PEER_URLS: http://node1:2380
      CONCLAVE_DISCOVERY: ${NODE1_DISCOVERY-http://discovery:8087/${CONCLAVE_TOKEN:-conclave-compose}}
      CONCLAVE_INITIAL_CLUSTER: ${NODE1_INITIAL_CLUSTER:-}
      CONCLAVE_INITIAL_CLUSTER_STATE: ${NODE1_INITIAL_CLUSTER_STATE:-new}
    volumes:
      - node1-data:/data
      - &backup ${CONCLAVE_BACKUP_VOLUME:-backup-data}:/backup
      # The key has the same path in the container as on the host.
      - &backup-key ${CONCLAVE_BACKUP_KEY_FILE:-/dev/null}:${CONCLAVE_BACKUP_KEY_FILE:-/run/no-backup-key}:ro

  node2:
    <<: *node
    command: *node-command
    environment:
      <<: *member
      CONCLAVE_NAME: node2
      CONCLAVE_ADVERTISE_CLIENT_URLS: http://node2:2379
      CONCLAVE_INITIAL_ADVERTISE_PEER_URLS: http://node2:2380
      CONCLAVE_DISCOVERY: ${NODE2_DISCOVERY-http://discovery:8087/${CONCLAVE_TOKEN:-conclave-compose}}
      CONCLAVE_INITIAL_CLUSTER: ${NODE2_INITIAL_CLUSTER:-}
      CONCLAVE_INITIAL_CLUSTER_STATE: ${NODE2_INITIAL_CLUSTER_STATE:-new}
    volumes: ['node2-data:/data', *backup, *backup-key]

  node3:
    <<: *node
    command: *node-command
    environment:
      <<: *member
      CONCLAVE_NAME: node3
      CONCLAVE_ADVERTISE_CLIENT_URLS: http://node3:2379
      CONCLAVE_INITIAL_ADVERTISE_PEER_URLS: http://node3:2380
      CONCLAVE_DISCOVERY: ${NODE3_DISCOVERY-http://discovery:8087/${CONCLAVE_TOKEN:-conclave-compose}}
      CONCLAVE_INITIAL_CLUSTER: ${NODE3_INITIAL_CLUSTER:-}
      CONCLAVE_INITIAL_CLUSTER_STATE: ${NODE3_INITIAL_CLUSTER_STATE:-new}
    volumes: ['node3-data:/data', *backup, *backup-key]

  gateway1:
    <<: *conclave
    depends_on: *needs-discovery
    command: &gateway-command
      - conclave-gateway
      - --metrics=extensive
    environment:
      <<: *gateway
      CONCLAVE_GATEWAY_NAME: gateway1
    ports: ['127.0.0.1:${GATEWAY1_PORT:-2379}:2379']
    healthcheck:
      <<: *health

  gateway2:
    <<: *conclave
    depends_on: *needs-discovery
    command: *gateway-command
    environment:
      <<: *gateway
      CONCLAVE_GATEWAY_NAME: gateway2
    ports: ['127.0.0.1:${GATEWAY2_PORT:-2389}:2379']
    healthcheck:
      <<: *health

  nats:
    image: nats:2.10-alpine
    restart: unless-stopped
    command: ['sh', '/etc/nats/start.sh', '/run/secrets/nats-token', '/etc/nats/nats.conf']
    secrets: [nats-token]
    ports: ['127.0.0.1:${NATS_PORT:-4222}:4222']
    volumes:
      - ./deploy/nats:/etc/nats:ro
      - nats-data:/data
    healthcheck:
      test: ['CMD', 'wget', '-q', '-O', '/dev/null', 'http://127.0.0.1:8222/healthz']
      interval: 3s
      timeout: 3s
      retries: 5

  otel-collector:
    image: otel/opentelemetry-collector-contrib:0.155.0
    profiles: [observe]
    restart: unless-stopped
    command: ['--config=/etc/otelcol/otel-collector.yml']
    volumes: ['./deploy/observe/otel-collector.yml:/etc/otelcol/otel-collector.yml:ro']

  prometheus:
    image: prom/prometheus:v3.8.0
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
    profiles: [observe]
    restart: unless-stopped
    depends_on: [prometheus]
    environment:
      GF_SECURITY_ADMIN_PASSWORD__FILE: /run/secrets/grafana-password
    secrets: [grafana-password]
    volumes:
      - ./deploy/observe/grafana/provisioning:/etc/grafana/provisioning:ro
      - ./deploy/observe/grafana/dashboards:/etc/grafana/dashboards:ro
      - grafana-data:/var/lib/grafana
    ports: ['127.0.0.1:${GRAFANA_PORT:-3000}:3000']

secrets:
  nats-token:
    file: ${NATS_TOKEN_FILE:-./deploy/secrets/nats-token}
  grafana-password:
    file: ${GRAFANA_PASSWORD_FILE:-./deploy/secrets/grafana-password}

volumes:
  discovery-data:
  node1-data:
  node2-data:
  node3-data:
  backup-data:
  nats-data:
  prometheus-data:
  grafana-data:
