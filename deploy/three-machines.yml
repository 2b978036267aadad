# One member of a cluster that spans three Linux machines, with mutual TLS. Use this file on each machine, with an
# .env file next to it:
#
#   CONCLAVE_IMAGE=REGISTRY/conclave:VERSION
#   MEMBERS=m1=https://10.0.0.1:2380,m2=https://10.0.0.2:2380,m3=https://10.0.0.3:2380
#   MEMBER_NAME=m1
#   MEMBER_ADDRESS=10.0.0.1
#
# Optional variables:
#   CERTS_DIR      Directory with ca.crt, member.crt and member.key from `conclavectl certs init`.
#   MEMBER_USER    UID:GID that runs the member. It must be able to read the certificates.
#   CLIENT_PORT, PEER_PORT, METRICS_PORT
#                  Ports on MEMBER_ADDRESS. The metrics port has no TLS.
#
# The member receives every variable in .env, except those that this file sets. The URLs of a backup must be s3:// URLs,
# because the machines share no directory.
#
# To upgrade, change CONCLAVE_IMAGE on one machine at a time, and run this with a copy of deploy/wait-for-quorum.js:
#
#   docker compose exec -T member node -e "$(cat wait-for-quorum.js)" && docker compose up -d --wait
#
# For a new cluster, use docs/getting-started/three-hosts.md, which adds gateways, discovery and authentication.

services:
  member:
    image: ${CONCLAVE_IMAGE:?set CONCLAVE_IMAGE to the name of the image}
    command: ['conclave-node', '--data-dir=/data']
    user: ${MEMBER_USER:-1000:1000}
    # Members verify the source address of a peer against its certificate, and NAT could change that address.
    network_mode: host
    init: true
    restart: unless-stopped
    stop_grace_period: 15s
    cap_drop: [ALL]
    security_opt: ['no-new-privileges:true']
    read_only: true
    tmpfs: [/tmp]
    env_file: [{ path: .env, required: false }]
    environment:
      CONCLAVE_NAME: ${MEMBER_NAME:?set MEMBER_NAME to one of the names in MEMBERS}
      CONCLAVE_INITIAL_CLUSTER: ${MEMBERS:?set MEMBERS to the NAME=URL pairs of all members}
      CONCLAVE_AUTO_JOIN: 'true'
      CONCLAVE_LISTEN_CLIENT_URLS: &client https://${MEMBER_ADDRESS:?set MEMBER_ADDRESS to the IP address of this machine}:${CLIENT_PORT:-2379}
      CONCLAVE_ADVERTISE_CLIENT_URLS: *client
      CONCLAVE_LISTEN_PEER_URLS: &peer https://${MEMBER_ADDRESS}:${PEER_PORT:-2380}
      CONCLAVE_INITIAL_ADVERTISE_PEER_URLS: *peer
      CONCLAVE_LISTEN_METRICS_URLS: http://${MEMBER_ADDRESS}:${METRICS_PORT:-2381}
      HEALTH_URL: http://${MEMBER_ADDRESS}:${METRICS_PORT:-2381}/health
      CONCLAVE_CERT_FILE: &cert /certs/member.crt
      CONCLAVE_KEY_FILE: &key /certs/member.key
      CONCLAVE_CLIENT_CERT_AUTH: 'true'
      CONCLAVE_TRUSTED_CA_FILE: &ca /certs/ca.crt
      CONCLAVE_PEER_CERT_FILE: *cert
      CONCLAVE_PEER_KEY_FILE: *key
      CONCLAVE_PEER_CLIENT_CERT_AUTH: 'true'
      CONCLAVE_PEER_TRUSTED_CA_FILE: *ca
      CONCLAVE_PEER_CERT_ALLOWED_HOSTNAME: peer.conclave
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
      # For `docker compose exec member conclavectl ...`
      ETCDCTL_ENDPOINTS: *client
      ETCDCTL_CACERT: *ca
      ETCDCTL_CERT: *cert
      ETCDCTL_KEY: *key
    volumes:
      - member-data:/data
      - ${CERTS_DIR:-./pki}:/certs:ro
      # The key has the same path in the container as on the host.
      - ${CONCLAVE_BACKUP_KEY_FILE:-/dev/null}:${CONCLAVE_BACKUP_KEY_FILE:-/run/no-backup-key}:ro

volumes:
  member-data:
