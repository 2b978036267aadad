/**
 * The gateway's flags. Names are etcd's where etcd has one. The environment has each as
 * `CONCLAVE_GATEWAY_<NAME>`; the command line wins.
 */
import { FEED_FLAGS } from '@conclave/feed';
import {
  CIPHER_FLAGS,
  CLIENT_TLS_FLAGS,
  type Flag,
  LINK_TLS_FLAGS,
  LOG_FLAGS,
} from '@conclave/process';

export const GATEWAY_FLAGS: readonly Flag[] = Object.freeze([
  {
    name: 'name',
    type: 'string',
    fallback: 'gateway',
    help: 'Name of this gateway in its own logs and in the logs of members.',
  },
  {
    name: 'endpoints',
    type: 'list',
    fallback: 'http://localhost:2380',
    help:
      'Comma-separated peer URLs of one or more members. The gateway discovers the other ' +
      'members from them.',
  },
  {
    name: 'discovery',
    type: 'string',
    fallback: '',
    help:
      'Discovery URL that the cluster was bootstrapped with, used to find the members. Can be ' +
      'combined with --endpoints.',
  },
  {
    name: 'discovery-proxy',
    type: 'string',
    fallback: '',
    help: 'HTTP proxy for requests to the --discovery URL.',
  },
  {
    name: 'discovery-token',
    type: 'string',
    fallback: '',
    help: 'V3 discovery: token that the cluster was bootstrapped with, used to find the members.',
  },
  {
    name: 'discovery-endpoints',
    type: 'list',
    fallback: '',
    help:
      'V3 discovery: comma-separated client URLs of the etcd or Conclave cluster that stores ' +
      'the token.',
  },
  {
    name: 'discovery-user',
    type: 'string',
    fallback: '',
    help: 'V3 discovery: credentials as name:password.',
  },
  {
    name: 'discovery-cacert',
    type: 'string',
    fallback: '',
    help: 'V3 discovery: path to the CA bundle used to verify the server.',
  },
  {
    name: 'discovery-cert',
    type: 'string',
    fallback: '',
    help: 'V3 discovery: path to the client certificate.',
  },
  {
    name: 'discovery-key',
    type: 'string',
    fallback: '',
    help: 'V3 discovery: path to the client private key.',
  },
  {
    name: 'listen-client-urls',
    type: 'list',
    fallback: 'http://localhost:2379',
    help: 'Comma-separated URLs to listen on for client traffic.',
  },
  {
    name: 'listen-metrics-urls',
    type: 'list',
    fallback: '',
    help: 'Comma-separated additional URLs that serve only the metrics and health endpoints.',
  },
  {
    name: 'cors',
    type: 'list',
    fallback: '*',
    help: 'Comma-separated origins allowed to make cross-origin (CORS) requests.',
  },
  {
    name: 'host-whitelist',
    type: 'list',
    fallback: '*',
    help: 'Comma-separated host names accepted in the Host header of plaintext HTTP requests.',
  },
  {
    name: 'enable-grpc-gateway',
    type: 'bool',
    fallback: 'true',
    help: 'Serve the JSON API over HTTP at /v3/.',
  },
  {
    name: 'console',
    type: 'bool',
    fallback: 'true',
    help: 'Serve the web console at /console/.',
  },
  {
    name: 'enable-v2',
    type: 'bool',
    fallback: 'true',
    help: 'Serve the etcd v2 API at /v2/.',
  },
  {
    name: 'max-request-bytes',
    type: 'uint',
    fallback: '1572864',
    help: 'Maximum size of a client request in bytes.',
  },
  {
    name: 'max-concurrent-streams',
    type: 'uint',
    fallback: '16384',
    help: 'Maximum number of concurrent HTTP/2 streams per client connection.',
  },
  {
    name: 'grpc-keepalive-min-time',
    type: 'duration',
    fallback: '5s',
    help: 'Minimum interval that a client must wait between keepalive pings.',
  },
  {
    name: 'grpc-keepalive-interval',
    type: 'duration',
    fallback: '2h',
    help: 'Idle time after which the server pings a client to check the connection.',
  },
  {
    name: 'grpc-keepalive-timeout',
    type: 'duration',
    fallback: '20s',
    help: 'Time to wait for a ping response before closing the connection.',
  },
  {
    name: 'election-timeout',
    type: 'uint',
    fallback: '1000',
    help:
      'Election timeout of the members in milliseconds. The gateway derives its request ' +
      'timeouts from this value.',
  },
  {
    name: 'shutdown-grace',
    type: 'duration',
    fallback: '2s',
    help: 'Time that in-flight requests have to complete after SIGTERM.',
  },
  {
    name: 'metrics',
    type: 'enum',
    fallback: 'basic',
    values: ['basic', 'extensive'],
    help: 'Level of detail of the exported metrics. "extensive" adds gRPC latency histograms.',
  },
  ...CLIENT_TLS_FLAGS,
  ...LINK_TLS_FLAGS,
  ...CIPHER_FLAGS,
  {
    name: 'insecure-skip-tls-verify',
    type: 'bool',
    fallback: 'false',
    help:
      'Skip verification of member certificates (insecure). Required if the members use ' +
      '--peer-auto-tls.',
  },
  ...LOG_FLAGS,
  ...FEED_FLAGS.map(([name, type, fallback, help]) => ({ name, type, fallback, help })),
]);
