# Follows secure.yml while TLS is being turned on in a running stack. Every port also accepts connections without
# TLS or a certificate. See "Enable TLS" in docs/getting-started/docker-compose.md.

x-member: &member
  CONCLAVE_LISTEN_CLIENT_URLS: http://0.0.0.0:2379,https://0.0.0.0:2379
  CONCLAVE_LISTEN_PEER_URLS: http://0.0.0.0:2380,https://0.0.0.0:2380
  CONCLAVE_PEER_NETWORK_TRUSTED: ${CONCLAVE_PEER_NETWORK_TRUSTED:-true}

x-gateway: &gateway
  environment:
    CONCLAVE_GATEWAY_LISTEN_CLIENT_URLS: http://0.0.0.0:2379,https://0.0.0.0:2379

services:
  setup:
    environment:
      IS_SECURE: optional
  discovery:
    environment:
      CONCLAVE_DISCOVERY_LISTEN_CLIENT_URLS: http://0.0.0.0:8087,https://0.0.0.0:8087
  node1:
    environment:
      <<: *member
      CONCLAVE_ADVERTISE_CLIENT_URLS: http://node1:2379,https://node1:2379
  node2:
    environment:
      <<: *member
      CONCLAVE_ADVERTISE_CLIENT_URLS: http://node2:2379,https://node2:2379
  node3:
    environment:
      <<: *member
      CONCLAVE_ADVERTISE_CLIENT_URLS: http://node3:2379,https://node3:2379
  node4:
    environment:
      <<: *member
      CONCLAVE_ADVERTISE_CLIENT_URLS: http://node4:2379,https://node4:2379
  node5:
    environment:
      <<: *member
      CONCLAVE_ADVERTISE_CLIENT_URLS: http://node5:2379,https://node5:2379
  gateway1: *gateway
  gateway2: *gateway
  gateway3: *gateway
  gateway4: *gateway
