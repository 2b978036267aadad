# Three members, a gateway and a discovery service for development, without TLS or authentication. Paste this into
# your own Compose file. Your services connect to conclave:2379, and the console is at http://127.0.0.1:2379/console/.
x-conclave: &conclave
  image: ${CONCLAVE_IMAGE:-conclave:local}
  init: true
  restart: unless-stopped
  logging: { driver: json-file, options: { max-size: 100m } }
  healthcheck:
    test: ['CMD', 'bash', '-c', 'exec 3<>/dev/tcp/127.0.0.1/2379 && printf "GET /health HTTP/1.0\r\n\r\n" >&3 && read -r _ code _ <&3 && test $$code = 200']
    interval: 5s
    start_period: 10m

x-conclave-member: &conclave-member
  <<: *conclave
  entrypoint: [conclave-node, --data-dir=/data, --auto-join, --auto-compaction-retention=1h]
  environment:
    CONCLAVE_DISCOVERY: http://conclave-discovery:2379/development
    CONCLAVE_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
    CONCLAVE_LISTEN_PEER_URLS: http://0.0.0.0:2380

services:
  conclave:
    <<: *conclave
    command: [conclave-gateway, --listen-client-urls=http://0.0.0.0:2379, --advertise-client-urls=auto, --discovery=http://conclave-discovery:2379/development]
    environment: { CONCLAVE_GATEWAY_HOST_ALIASES: conclave }
    ports: ['127.0.0.1:${CONCLAVE_PORT:-2379}:2379']
    depends_on: [conclave-discovery, conclave1, conclave2, conclave3]
  conclave-discovery:
    <<: *conclave
    command: [conclave-discovery, --data-dir=/data, --listen-client-urls=http://0.0.0.0:2379, --initial-tokens=development=3, --token-ttl=0]
    volumes: ['conclave-discovery-data:/data']
  conclave1:
    <<: *conclave-member
    command: [--name=conclave1, --initial-advertise-peer-urls=http://conclave1:2380, --advertise-client-urls=http://conclave1:2379]
    volumes: ['conclave1-data:/data']
  conclave2:
    <<: *conclave-member
    command: [--name=conclave2, --initial-advertise-peer-urls=http://conclave2:2380, --advertise-client-urls=http://conclave2:2379]
    volumes: ['conclave2-data:/data']
  conclave3:
    <<: *conclave-member
    command: [--name=conclave3, --initial-advertise-peer-urls=http://conclave3:2380, --advertise-client-urls=http://conclave3:2379]
    volumes: ['conclave3-data:/data']

volumes:
  conclave-discovery-data:
  conclave1-data:
  conclave2-data:
  conclave3-data:
