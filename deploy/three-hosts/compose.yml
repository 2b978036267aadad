# One host of a Conclave cluster: a member, a gateway, a discovery service and a NATS server, with TLS, authentication
# and compaction. `conclavectl compose init` creates this directory, and every host runs an identical copy:
#
#   docker compose up -d
#   docker compose run --rm conclavectl doctor
#   docker compose run --rm check && docker compose up -d --wait      Applies a change, on one host at a time.
#
# Put settings in .env, and other changes in compose.override.yml, because an upgrade replaces this file.
# See docs/getting-started/three-hosts.md. Requires Linux and Compose 2.24 or later.

name: conclave

x-conclave: &conclave
  image: ${CONCLAVE_IMAGE:?create this directory with conclavectl compose init}
  init: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  read_only: true
  tmpfs: [/tmp]
  env_file: .env
  healthcheck: { disable: true }
  logging: &logging { driver: '${LOG_DRIVER:-}' }

x-server: &server
  <<: *conclave
  restart: unless-stopped
  stop_grace_period: 15s
  # No service depends on the member, so `up` returns before the other hosts have started.
  depends_on: &needs-setup
    setup: { condition: service_completed_successfully }
  healthcheck:
    # Starting Node.js, or even a shell, every few seconds would take more CPU time than the idle server. A check that
    # follows a successful one therefore waits first. `start_interval` would do the same, but needs Docker 25.
    test:
      - CMD
      - bash
      - -c
      - |
        test ! -e /dev/shm/healthy || { sleep 30; rm /dev/shm/healthy; }
        exec 3<>/dev/tcp/127.0.0.1/$$HEALTH_PORT && printf 'GET /health HTTP/1.0\r\n\r\n' >&3 &&
          read -t 10 -r _ code _ <&3 && test $$code = 200 && test ! -e /tmp/starting && : > /dev/shm/healthy
    interval: 2s
    timeout: 60s
    retries: 8
    # A member that joins or restores must first copy all data.
    start_period: 10m

x-no-backup: &no-backup
  AWS_SECRET_ACCESS_KEY: ''
  AWS_SESSION_TOKEN: ''

# The member derives its name and its advertised URLs, unless .env sets them.
x-member-environment: &member-environment
  CONCLAVE_DATA_DIR: /data
  CONCLAVE_AUTO_JOIN: 'true'
  CONCLAVE_LISTEN_CLIENT_URLS: https://0.0.0.0:2378
  CONCLAVE_LISTEN_PEER_URLS: https://0.0.0.0:2380
  CONCLAVE_LISTEN_METRICS_URLS: http://0.0.0.0:2381
  HEALTH_PORT: 2381
  STACK_SHARED_ENV: 'true'
  STACK_MEMORY_FRACTION: 0.75
  CONCLAVE_CERT_FILE: &cert /secrets/own.crt
  CONCLAVE_KEY_FILE: &key /secrets/own.key
  CONCLAVE_CLIENT_CERT_AUTH: 'true'
  CONCLAVE_TRUSTED_CA_FILE: &ca /secrets/ca.crt
  CONCLAVE_PEER_CERT_FILE: *cert
  CONCLAVE_PEER_KEY_FILE: *key
  CONCLAVE_PEER_CLIENT_CERT_AUTH: 'true'
  CONCLAVE_PEER_TRUSTED_CA_FILE: *ca
  # The peer port admits members and gateways by this name. A gateway connects from an address in a Docker network.
  CONCLAVE_PEER_CERT_ALLOWED_HOSTNAME: peer.conclave
  CONCLAVE_PEER_SKIP_CLIENT_SAN_VERIFICATION: 'true'
  NODE_EXTRA_CA_CERTS: *ca
  CONCLAVE_ROOT_PASSWORD_FILE: /secrets/root-password
  # A CONCLAVE_ variable in .env takes precedence over these defaults.
  ETCD_AUTO_COMPACTION_RETENTION: ${ETCD_AUTO_COMPACTION_RETENTION:-1h}
  ETCD_CLIENT_CRL_FILE: ${ETCD_CLIENT_CRL_FILE:-/secrets/revoked.crl}
  ETCD_PEER_CRL_FILE: ${ETCD_PEER_CRL_FILE:-/secrets/revoked.crl}
  ETCD_BACKUP_KEY_FILE: ${ETCD_BACKUP_KEY_FILE:-${BACKUP_KEY:+/secrets/backup-key}}
  ETCD_METRICS: ${ETCD_METRICS:-extensive}
  ETCD_FEED_STREAM_REPLICAS: ${ETCD_FEED_STREAM_REPLICAS:-3}
  ETCD_FEED_STREAM_MAX_BYTES: ${ETCD_FEED_STREAM_MAX_BYTES:-4294967296}
  ETCD_FEED_NATS: ${CONCLAVE_FEED_NATS-tls://localhost:4222}
  ETCD_FEED_NATS_TOKEN_FILE: /secrets/nats-user
  # For conclavectl in the member's container.
  CONCLAVECTL_DEPLOYMENT: compose
  CONCLAVECTL_DEPLOYMENT_UNIT: member
  CONCLAVECTL_ENDPOINTS: https://localhost:2378
  CONCLAVECTL_CACERT: *ca
  CONCLAVECTL_CERT: *cert
  CONCLAVECTL_KEY: *key

services:
  # Runs before every start. It issues this host's certificates, and gives each server its own secrets.
  setup: &setup
    <<: *conclave
    network_mode: host
    user: '0'
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER]
    command: [conclavectl, compose, setup-host]
    environment:
      <<: [*no-backup, *member-environment]
      NODE_EXTRA_CA_CERTS: ''
    volumes:
      - .:/project:ro
      - member-data:/data:ro
      - member-secrets:/volumes/member
      - gateway-secrets:/volumes/gateway
      - discovery-secrets:/volumes/discovery
      - nats-secrets:/volumes/nats
      - grafana-secrets:/volumes/grafana
      - host-state:/state

  member:
    <<: *server
    network_mode: host
    # A second process applies access.yml if the cluster is new, and exits. The health check waits for it.
    command:
      - sh
      - -c
      - |
        : > /tmp/starting
        ({ cd /secrets/access && conclavectl compose init-access && rm /tmp/starting; } &)
        exec conclave-node
    environment: *member-environment
    volumes:
      - member-data:/data
      - member-secrets:/secrets:ro
      - &backup ${CONCLAVE_BACKUP_VOLUME:-no-backup}:/backup
      # The key has the same path in the container as on the host.
      - &backup-key ${CONCLAVE_BACKUP_KEY_FILE:-/dev/null}:${CONCLAVE_BACKUP_KEY_FILE:-/run/no-backup-key}:ro

  gateway:
    <<: *server
    command: [conclave-gateway]
    networks:
      clients: { aliases: [conclave] }
    ports: ['${PUBLISH_ADDRESS:-0.0.0.0}:2379:2379', '2383:2383']
    # The gateway finds this host's member without discovery, under a name in the member's certificate.
    extra_hosts: ['peer.conclave:host-gateway']
    environment: &gateway-environment
      <<: *no-backup
      CONCLAVE_GATEWAY_DISCOVERY: ${CONCLAVE_DISCOVERY}
      CONCLAVE_GATEWAY_ENDPOINTS: https://peer.conclave:2380
      CONCLAVE_GATEWAY_LISTEN_CLIENT_URLS: https://0.0.0.0:2379
      CONCLAVE_GATEWAY_LISTEN_METRICS_URLS: http://0.0.0.0:2383
      HEALTH_PORT: 2383
      STACK_SHARED_ENV: 'true'
      STACK_MEMORY_FRACTION: 0.25
      CONCLAVE_GATEWAY_CERT_FILE: *cert
      CONCLAVE_GATEWAY_KEY_FILE: *key
      CONCLAVE_GATEWAY_CLIENT_CERT_AUTH: 'true'
      CONCLAVE_GATEWAY_TRUSTED_CA_FILE: *ca
      CONCLAVE_GATEWAY_CLIENT_CRL_FILE: ${CONCLAVE_GATEWAY_CLIENT_CRL_FILE:-/secrets/revoked.crl}
      CONCLAVE_GATEWAY_PEER_CERT_FILE: *cert
      CONCLAVE_GATEWAY_PEER_KEY_FILE: *key
      CONCLAVE_GATEWAY_PEER_TRUSTED_CA_FILE: *ca
      NODE_EXTRA_CA_CERTS: *ca
      CONCLAVE_GATEWAY_METRICS: ${CONCLAVE_GATEWAY_METRICS:-extensive}
    volumes: ['gateway-secrets:/secrets:ro']

  # The hosts' services are independent. Members and gateways use all that CONCLAVE_DISCOVERY lists, and need only one.
  discovery:
    <<: *server
    network_mode: host
    command: [conclave-discovery]
    environment: &discovery-environment
      <<: *no-backup
      CONCLAVE_DISCOVERY_DATA_DIR: /data
      CONCLAVE_DISCOVERY_INITIAL_TOKENS: ${CONCLAVE_TOKEN}=3
      # The port needs no credentials, so it must not create further tokens.
      CONCLAVE_DISCOVERY_MAX_TOKENS: ${CONCLAVE_DISCOVERY_MAX_TOKENS:-1}
      CONCLAVE_DISCOVERY_TOKEN_TTL: '0'
      CONCLAVE_DISCOVERY_LISTEN_CLIENT_URLS: https://0.0.0.0:8087
      CONCLAVE_DISCOVERY_LISTEN_METRICS_URLS: http://127.0.0.1:2384
      HEALTH_PORT: 2384
      STACK_SHARED_ENV: 'true'
      CONCLAVE_DISCOVERY_CERT_FILE: *cert
      CONCLAVE_DISCOVERY_KEY_FILE: *key
    volumes: ['discovery-data:/data', 'discovery-secrets:/secrets:ro']

  nats:
    image: nats:2.15-alpine
    logging: *logging
    restart: unless-stopped
    cap_drop: [ALL]
    depends_on: *needs-setup
    command:
      [sh, -c, 'cp /secrets/own.crt /dev/shm/loaded; exec nats-server --config /secrets/nats.conf']
    networks: [clients]
    ports: ['4222:4222', '6222:6222']
    volumes: ['nats-data:/data', 'nats-secrets:/secrets:ro']
    healthcheck:
      # The check also makes NATS load a renewed certificate.
      test: |
        test ! -e /dev/shm/healthy || { sleep 30; rm /dev/shm/healthy; }
        cmp -s /secrets/own.crt /dev/shm/loaded || { cp /secrets/own.crt /dev/shm/loaded; kill -HUP 1; }
        wget -q -T 10 -O /dev/null 'http://127.0.0.1:8222/healthz?js-enabled-only=true' && : > /dev/shm/healthy
      interval: 2s
      timeout: 60s
      start_period: 10m

  # Renews the certificates, and gives the servers pki/revoked.crl. It has the CA's key, and therefore no network.
  renewal:
    <<: *server
    network_mode: none
    user: '0'
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER]
    env_file: []
    command: [conclavectl, compose, run-renewal]
    volumes:
      - .:/project
      - member-secrets:/volumes/member
      - gateway-secrets:/volumes/gateway
      - discovery-secrets:/volumes/discovery
      - nats-secrets:/volumes/nats
      - host-state:/state
    healthcheck:
      test: |
        test ! -e /dev/shm/healthy || { sleep 600; rm /dev/shm/healthy; }
        test -e /tmp/ready && : > /dev/shm/healthy
      interval: 2s
      timeout: 11m
      start_period: 10m

  # Validates .env and previews the servers' start without changing anything, and waits until the other members have a quorum.
  check:
    <<: *setup
    profiles: [tools]
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, SETGID, SETUID]
    command: [conclavectl, compose, check-host]
    environment:
      <<: [*member-environment, *gateway-environment, *discovery-environment]
      NODE_EXTRA_CA_CERTS: ''
    volumes:
      ['.:/project:ro', 'member-data:/data:ro', 'member-secrets:/secrets:ro', *backup, *backup-key]

  # docker compose run --rm conclavectl doctor
  # It runs in this directory, as its owner. Other paths are read-only, because files there would vanish.
  conclavectl:
    <<: *conclave
    profiles: [tools]
    network_mode: host
    user: '0'
    cap_add: [DAC_OVERRIDE, SETGID, SETPCAP, SETUID]
    working_dir: /project
    entrypoint: [as-owner, conclavectl]
    tmpfs: ['/data:ro', '/run/scratch:mode=1777']
    environment:
      CONCLAVECTL_CACERT: /project/pki/ca.crt
      CONCLAVECTL_CERT: /project/pki/user-root.crt
      CONCLAVECTL_KEY: /project/pki/user-root.key
      TMPDIR: /run/scratch
      CONCLAVECTL_DEPLOYMENT: compose
      CONCLAVECTL_DEPLOYMENT_UNIT: member
      # If this member is not healthy, conclavectl uses another host of CONCLAVE_DISCOVERY.
      CONCLAVECTL_ENDPOINTS: https://localhost:2378
    volumes:
      ['.:/project', 'host-state:/state:ro', 'member-data:/member-data:ro', *backup, *backup-key]

  # docker compose run --rm -v app-credentials:/credentials credentials app
  credentials:
    <<: *conclave
    profiles: [tools]
    network_mode: none
    user: '0'
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER]
    working_dir: /project
    entrypoint: [conclavectl, compose, credentials]
    # The member's revocations determine the next serial number.
    volumes: ['.:/project', 'host-state:/state', 'member-data:/member-data:ro']

  prometheus:
    image: prom/prometheus:v3.8.0
    logging: *logging
    profiles: [observe]
    restart: unless-stopped
    command: ['--config.file=/etc/prometheus/prometheus.yml', '--storage.tsdb.path=/prometheus']
    volumes: ['./observe:/etc/prometheus:ro', 'prometheus-data:/prometheus']
    ports: ['127.0.0.1:${PROMETHEUS_PORT:-9090}:9090']

  grafana:
    image: grafana/grafana:12.3.0
    logging: *logging
    profiles: [observe]
    restart: unless-stopped
    depends_on: *needs-setup
    environment:
      GF_SECURITY_ADMIN_PASSWORD__FILE: /secrets/password
    volumes:
      - grafana-secrets:/secrets:ro
      - ./observe/grafana/provisioning:/etc/grafana/provisioning:ro
      - ./observe/grafana/dashboards:/etc/grafana/dashboards:ro
      - grafana-data:/var/lib/grafana
    ports: ['127.0.0.1:${GRAFANA_PORT:-3000}:3000']

networks:
  # For the services of other projects. Its only servers are the gateway and NATS.
  clients:
    name: ${CONCLAVE_NETWORK:-conclave_clients}

volumes:
  member-data:
  discovery-data:
  nats-data:
  host-state:
  no-backup:
  member-secrets:
  gateway-secrets:
  discovery-secrets:
  nats-secrets:
  grafana-secrets:
  prometheus-data:
  grafana-data:
