# The details that the services of docker-compose.yml extend: hardening, health checks, and the variables that are
# passed on. This file has no paths of the host.

x-container: &container
  init: true
  restart: unless-stopped
  stop_grace_period: 15s
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  read_only: true
  tmpfs: [/tmp]

# Starting Node.js, or even a shell, every few seconds would take more CPU time than the idle server. A check that
# follows a successful one therefore waits first. `start_interval` would do the same, but needs Docker 25.
x-health: &health
  test:
    - CMD
    - bash
    - -c
    - |
      test ! -e /dev/shm/healthy || { sleep 30; rm /dev/shm/healthy; }
      test "$$HEALTH_URL" = http://127.0.0.1:2381/health || { node /opt/conclave/healthcheck.js && : > /dev/shm/healthy; exit; }
      exec 3<>/dev/tcp/127.0.0.1/2381 && printf 'GET /health HTTP/1.0\r\n\r\n' >&3 &&
        read -t 10 -r _ code _ <&3 && test $$code = 200 && : > /dev/shm/healthy
  interval: 2s
  timeout: 60s
  retries: 8
  start_period: 30s

x-otel: &otel
  OTEL_SDK_DISABLED: ${OTEL_SDK_DISABLED:-true}
  OTEL_EXPORTER_OTLP_ENDPOINT: ${OTEL_EXPORTER_OTLP_ENDPOINT:-http://otel-collector:4318}
  OTEL_TRACES_SAMPLER: ${OTEL_TRACES_SAMPLER:-parentbased_traceidratio}
  OTEL_TRACES_SAMPLER_ARG: ${OTEL_TRACES_SAMPLER_ARG:-0.01}
  OTEL_METRIC_EXPORT_INTERVAL: ${OTEL_METRIC_EXPORT_INTERVAL:-60000}

x-served: &served
  <<: *otel
  HEALTH_URL: http://127.0.0.1:2381/health
  # All servers receive .env, so gateways and the discovery service accept the members' variables.
  STACK_SHARED_ENV: 'true'

# A variable without a value is passed on only if it is set.
x-backup-access: &backup-access
  AWS_ACCESS_KEY_ID:
  AWS_SECRET_ACCESS_KEY:
  AWS_SESSION_TOKEN:
  AWS_REGION:
  AWS_ENDPOINT_URL:
  AWS_EC2_METADATA_DISABLED:

# Only the members and conclavectl have access to the backup.
x-no-backup: &no-backup
  AWS_SECRET_ACCESS_KEY: ''
  AWS_SESSION_TOKEN: ''

# Without authentication, the gateways refuse to be published beyond loopback.
x-published: &published
  STACK_PUBLISH_ADDRESS: ${PUBLISH_ADDRESS:-}
  PUBLISH_WITHOUT_AUTH:

services:
  member:
    <<: *container
    command: [conclave-node]
    # For an override file that replaces the command.
    secrets: [nats-token]
    healthcheck:
      <<: *health
      # A member that joins or restores must first copy all data.
      start_period: 10m
    environment:
      <<: [*served, *backup-access]
      CONCLAVECTL_DEPLOYMENT: compose
      # The member reads its defaults for compaction and the change feed from this volume.
      STACK_DIR: /stack
      STACK_TOKEN_FILE: /stack/discovery-token
      STACK_MEMORY_FRACTION: 0.25
      CONCLAVE_DATA_DIR: /data
      CONCLAVE_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
      CONCLAVE_LISTEN_PEER_URLS: http://0.0.0.0:2380
      CONCLAVE_LISTEN_METRICS_URLS: http://0.0.0.0:2381
      # The members are only on the project's own network, and publish no port.
      CONCLAVE_PEER_NETWORK_TRUSTED: ${CONCLAVE_PEER_NETWORK_TRUSTED:-true}
      CONCLAVE_AUTO_JOIN: ${CONCLAVE_AUTO_JOIN:-${ETCD_AUTO_JOIN:-true}}
      # The profile five-members raises the limit of the discovery token.
      COMPOSE_PROFILES:
      # In .env, this would apply to every member.
      CONCLAVE_FORCE_NEW_CLUSTER: ''
      ETCD_FORCE_NEW_CLUSTER: ''
      # For these, the shell takes precedence over .env.
      CONCLAVE_BACKUP_URL: ${CONCLAVE_BACKUP_URL:-}
      CONCLAVE_BACKUP_KEY_FILE: ${CONCLAVE_BACKUP_KEY_FILE:-}
      CONCLAVE_RESTORE_FROM: ${CONCLAVE_RESTORE_FROM:-}
      CONCLAVE_AUTO_FINALIZE_AFTER:
      CONCLAVE_BACKUP_MAX_AGE:
      CONCLAVE_RESTORE_BUMP_REVISION:
      CONCLAVE_RESTORE_TIMELINE:

  gateway:
    <<: *container
    command: [conclave-gateway]
    healthcheck:
      <<: *health
      # A gateway is not healthy before its members are, and `up --wait` fails once it counts as unhealthy.
      start_period: 10m
    environment:
      <<: [*served, *no-backup, *published]
      CONCLAVE_GATEWAY_METRICS: ${CONCLAVE_GATEWAY_METRICS:-extensive}
      CONCLAVE_GATEWAY_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
      CONCLAVE_GATEWAY_LISTEN_METRICS_URLS: http://0.0.0.0:2381
      STACK_MEMORY_FRACTION: 0.125
      # The default of CONCLAVE_GATEWAY_ADVERTISE_CLIENT_URLS, if this volume shows that the stack was created with it.
      STACK_DEFAULTS_DIR: /gateway-defaults
      STACK_TOKEN_FILE: &token-file /gateway-defaults/discovery-token
      STACK_GATEWAY_URLS: auto,http://${PUBLISH_ADDRESS:-127.0.0.1}:${GATEWAY1_PORT:-2379},http://${PUBLISH_ADDRESS:-127.0.0.1}:${GATEWAY2_PORT:-2389}

  discovery:
    <<: *container
    command: [conclave-discovery]
    healthcheck: *health
    environment:
      <<: [*served, *no-backup]
      STACK_TOKEN_FILE: *token-file
      CONCLAVE_DISCOVERY_DATA_DIR: /data
      CONCLAVE_DISCOVERY_LISTEN_CLIENT_URLS: http://0.0.0.0:8087
      CONCLAVE_DISCOVERY_LISTEN_METRICS_URLS: http://0.0.0.0:2381

  nats:
    restart: unless-stopped
    command: ['sh', '/etc/nats/start.sh', '/stack/nats-token', '/etc/nats/nats.conf']
    # For an override file that replaces the command.
    secrets: [nats-token]
    healthcheck:
      <<: *health
      test: |
        test ! -e /dev/shm/healthy || { sleep 30; rm /dev/shm/healthy; }
        wget -q -T 10 -O /dev/null http://127.0.0.1:8222/healthz && : > /dev/shm/healthy

  setup:
    <<: *container
    restart: 'no'
    network_mode: none
    healthcheck: { disable: true }
    # A new volume is writable only if it is first mounted at a directory that the image provides.
    working_dir: /backup
    # It records the project's name in this directory, regardless of its owner.
    user: '0'
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER]
    # A token is the discovery service's only credential, so publishing it requires TLS and a random token.
    command:
      - sh
      - -ec
      - |
        case $$DISCOVERY_PUBLISH_ADDRESS in '' | 127.* | ::1 | '[::1]') exec conclavectl compose setup-stack ;; esac
        refuse() { echo "Error: DISCOVERY_PUBLISH_ADDRESS=$$DISCOVERY_PUBLISH_ADDRESS would $$1; remove it from .env until you have $$2" >&2; exit 1; }
        test "$$IS_SECURE" = true || refuse 'send tokens without TLS' 'completed "Enable TLS" in docs/getting-started/docker-compose.md'
        conclavectl compose setup-stack
        test "$$TOKEN" != conclave-compose || test ! -e "$$STACK_TOKEN_FILE" || TOKEN=$$(cat "$$STACK_TOKEN_FILE")
        test $${#TOKEN} -ge 32 ||
          refuse "let other hosts guess this stack's discovery token" 'set CONCLAVE_TOKEN to the output of `openssl rand -hex 16`, and run: sh deploy/rolling-update.sh'
    secrets: [nats-token, grafana-password]
    environment:
      <<: [*no-backup, *published]
      # Compose does not recreate a container if only the path of a secret has changed.
      SECRET_FILES: ${NATS_TOKEN_FILE:-} ${GRAFANA_PASSWORD_FILE:-}
      STACK_TOKEN_FILE: *token-file
      TOKEN: ${CONCLAVE_TOKEN:-conclave-compose}
      DISCOVERY_PUBLISH_ADDRESS: ${DISCOVERY_PUBLISH_ADDRESS:-}
      PROJECT_NAME: ${COMPOSE_PROJECT_NAME:-}
      HOST_DIRECTORY: ${PWD:-}

  conclavectl:
    <<: *container
    restart: 'no'
    healthcheck: { disable: true }
    # It runs in the stack's directory as its owner, or in a volume that the operator has mounted at /data. A file at any
    # other path would vanish, so writing one is an error.
    user: '0'
    cap_add: [DAC_OVERRIDE, SETGID, SETPCAP, SETUID]
    working_dir: /project
    entrypoint:
      - sh
      - -c
      - |
        grep -q -E '/[0-9a-f]{64}/_data /data ' /proc/self/mountinfo || { cd /data && exec as-owner conclavectl "$$@"; }
        trap : INT TERM
        as-owner conclavectl "$$@" || exit
        test -z "$$(ls -A /data)" || { echo 'Error: nothing was saved, because /data is removed with this container; use a relative path' >&2; exit 1; }
      - conclavectl
    tmpfs: ['/run/scratch:mode=1777']
    environment:
      <<: *backup-access
      TINI_KILL_PROCESS_GROUP: '1'
      TMPDIR: /run/scratch
      CONCLAVECTL_DEPLOYMENT: compose
      ETCDCTL_USER:
