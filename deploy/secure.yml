# Adds mutual TLS to the cluster in docker-compose.yml. The `certs` container generates the certificates.
#
#   COMPOSE_FILE=docker-compose.yml:deploy/secure.yml     In .env
#   docker compose up -d --wait                           Clients connect to https://127.0.0.1:2379 or :2389.
#   docker compose cp certs:/certs/clients/. certs        Copies ca.crt, user-root.crt and user-root.key.
#
# For a stack that is already running, see "Enable TLS" in docs/getting-started/docker-compose.md.

x-needs-certs: &needs-certs
  certs: { condition: service_completed_successfully }

x-member: &member
  CONCLAVE_LISTEN_CLIENT_URLS: https://0.0.0.0:2379
  CONCLAVE_LISTEN_PEER_URLS: https://0.0.0.0:2380
  CONCLAVE_CERT_FILE: &cert /certs/own.crt
  CONCLAVE_KEY_FILE: &key /certs/own.key
  CONCLAVE_CLIENT_CERT_AUTH: 'true'
  CONCLAVE_TRUSTED_CA_FILE: &ca /certs/ca.crt
  CONCLAVE_PEER_CERT_FILE: *cert
  CONCLAVE_PEER_KEY_FILE: *key
  CONCLAVE_PEER_CLIENT_CERT_AUTH: 'true'
  CONCLAVE_PEER_TRUSTED_CA_FILE: *ca
  CONCLAVE_PEER_CERT_ALLOWED_HOSTNAME: peer.conclave
  CONCLAVE_PEER_NETWORK_TRUSTED: ${CONCLAVE_PEER_NETWORK_TRUSTED:-false}
  ETCD_CLIENT_CRL_FILE: ${ETCD_CLIENT_CRL_FILE:-/certs/revoked.crl}
  ETCD_PEER_CRL_FILE: ${ETCD_PEER_CRL_FILE:-/certs/revoked.crl}
  # Used to verify the certificate of the discovery service.
  NODE_EXTRA_CA_CERTS: *ca
  # For `docker compose exec node1 conclavectl ...`
  ETCDCTL_ENDPOINTS: https://127.0.0.1:2379
  ETCDCTL_CACERT: *ca
  ETCDCTL_CERT: *cert
  ETCDCTL_KEY: *key

x-gateway: &gateway
  depends_on: *needs-certs
  volumes: ['gateway-certs:/certs:ro']
  environment:
    CONCLAVE_GATEWAY_LISTEN_CLIENT_URLS: https://0.0.0.0:2379
    CONCLAVE_GATEWAY_DISCOVERY: https://discovery:8087/${CONCLAVE_TOKEN:-conclave-compose}
    CONCLAVE_GATEWAY_ENDPOINTS: https://node1:2380,https://node2:2380,https://node3:2380
    CONCLAVE_GATEWAY_CERT_FILE: *cert
    CONCLAVE_GATEWAY_KEY_FILE: *key
    CONCLAVE_GATEWAY_CLIENT_CERT_AUTH: 'true'
    CONCLAVE_GATEWAY_TRUSTED_CA_FILE: *ca
    CONCLAVE_GATEWAY_CLIENT_CRL_FILE: ${CONCLAVE_GATEWAY_CLIENT_CRL_FILE:-/certs/revoked.crl}
    CONCLAVE_GATEWAY_PEER_CERT_FILE: *cert
    CONCLAVE_GATEWAY_PEER_KEY_FILE: *key
    CONCLAVE_GATEWAY_PEER_TRUSTED_CA_FILE: *ca
    NODE_EXTRA_CA_CERTS: *ca

services:
  # Generates the certificates on the first start, and renews them with the same CA on each later start.
  certs:
    image: ${CONCLAVE_IMAGE:-conclave:local}
    build: .
    cap_drop: [ALL]
    security_opt: ['no-new-privileges:true']
    read_only: true
    network_mode: none
    healthcheck: { disable: true }
    command: [conclavectl, compose, stack-certs]
    environment:
      # Members resolve these names in order to check a peer, so those that may not exist come last.
      HOSTS: node1,node2,node3,gateway1,gateway2,discovery,nats,gateway3,gateway4,node4,node5,conclave,${CERTS_HOSTS:-}
      USERS: ${CERTS_USERS:-root}
    volumes:
      - authority:/certs/authority
      - client-certs:/certs/clients
      - discovery-certs:/certs/discovery
      - gateway-certs:/certs/gateway
      - member-certs:/certs/member

  # Renews the certificates every month, including the credentials that an override file mounts in /credentials.
  renewal:
    image: ${CONCLAVE_IMAGE:-conclave:local}
    build: .
    init: true
    restart: unless-stopped
    logging: { driver: '${LOG_DRIVER:-}' }
    depends_on: *needs-certs
    user: '0'
    cap_drop: [ALL]
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER]
    security_opt: ['no-new-privileges:true']
    read_only: true
    tmpfs: [/tmp]
    network_mode: none
    healthcheck:
      test: |
        test ! -e /dev/shm/healthy || { sleep 600; rm /dev/shm/healthy; }
        test -e /tmp/ready && : > /dev/shm/healthy
      interval: 2s
      timeout: 11m
      start_period: 10m
    command: [conclavectl, compose, run-renewal]
    volumes:
      - authority:/certs/authority
      - client-certs:/certs/clients
      - discovery-certs:/certs/discovery
      - gateway-certs:/certs/gateway
      - member-certs:/certs/member
      - host-state:/state

  setup:
    environment:
      IS_SECURE: 'true'

  # The certificate of the discovery service, which has no access to the peer ports.
  nats:
    depends_on: *needs-certs
    volumes: ['discovery-certs:/certs:ro']

  conclavectl:
    volumes: ['client-certs:/certs:ro', 'host-state:/state:ro']
    environment:
      CONCLAVECTL_ENDPOINTS: https://node1:2379,https://node2:2379,https://node3:2379
      CONCLAVECTL_CACERT: *ca
      CONCLAVECTL_CERT: /certs/user-root.crt
      CONCLAVECTL_KEY: /certs/user-root.key

  # docker compose run --rm -v app-credentials:/credentials credentials app
  credentials:
    image: ${CONCLAVE_IMAGE:-conclave:local}
    profiles: [tools]
    user: '0'
    cap_drop: [ALL]
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER]
    security_opt: ['no-new-privileges:true']
    read_only: true
    network_mode: none
    healthcheck: { disable: true }
    # In a renamed directory, setup fails. This service would replace working credentials with those of a new CA.
    depends_on:
      setup: { condition: service_completed_successfully }
    entrypoint: [conclavectl, compose, credentials]
    environment: { PKI_DIR: /certs/authority, NATS_SECRET_FILE: /stack/nats-token }
    volumes: ['authority:/certs/authority', 'host-state:/state', 'stack:/stack:ro']

  discovery:
    depends_on: *needs-certs
    volumes: ['discovery-certs:/certs:ro']
    environment:
      CONCLAVE_DISCOVERY_LISTEN_CLIENT_URLS: https://0.0.0.0:8087
      CONCLAVE_DISCOVERY_CERT_FILE: *cert
      CONCLAVE_DISCOVERY_KEY_FILE: *key

  node1:
    depends_on: *needs-certs
    volumes: ['member-certs:/certs:ro']
    environment:
      <<: *member
      CONCLAVE_ADVERTISE_CLIENT_URLS: https://node1:2379
      CONCLAVE_INITIAL_ADVERTISE_PEER_URLS: https://node1:2380
      CONCLAVE_DISCOVERY: ${NODE1_DISCOVERY-https://discovery:8087/${CONCLAVE_TOKEN:-conclave-compose}}

  node2:
    depends_on: *needs-certs
    volumes: ['member-certs:/certs:ro']
    environment:
      <<: *member
      CONCLAVE_ADVERTISE_CLIENT_URLS: https://node2:2379
      CONCLAVE_INITIAL_ADVERTISE_PEER_URLS: https://node2:2380
      CONCLAVE_DISCOVERY: ${NODE2_DISCOVERY-https://discovery:8087/${CONCLAVE_TOKEN:-conclave-compose}}

  node3:
    depends_on: *needs-certs
    volumes: ['member-certs:/certs:ro']
    environment:
      <<: *member
      CONCLAVE_ADVERTISE_CLIENT_URLS: https://node3:2379
      CONCLAVE_INITIAL_ADVERTISE_PEER_URLS: https://node3:2380
      CONCLAVE_DISCOVERY: ${NODE3_DISCOVERY-https://discovery:8087/${CONCLAVE_TOKEN:-conclave-compose}}

  node4:
    depends_on: *needs-certs
    volumes: ['member-certs:/certs:ro']
    environment:
      <<: *member
      CONCLAVE_ADVERTISE_CLIENT_URLS: https://node4:2379
      CONCLAVE_INITIAL_ADVERTISE_PEER_URLS: https://node4:2380
      CONCLAVE_DISCOVERY: https://discovery:8087/${CONCLAVE_TOKEN:-conclave-compose}

  node5:
    depends_on: *needs-certs
    volumes: ['member-certs:/certs:ro']
    environment:
      <<: *member
      CONCLAVE_ADVERTISE_CLIENT_URLS: https://node5:2379
      CONCLAVE_INITIAL_ADVERTISE_PEER_URLS: https://node5:2380
      CONCLAVE_DISCOVERY: https://discovery:8087/${CONCLAVE_TOKEN:-conclave-compose}

  gateway1: *gateway
  gateway2: *gateway
  gateway3: *gateway
  gateway4: *gateway

volumes:
  authority:
  client-certs:
  discovery-certs:
  gateway-certs:
  member-certs:
  host-state:
