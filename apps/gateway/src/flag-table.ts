/**
 * The gateway's flags, named as in etcd where possible. Each can also be set with
 * `CONCLAVE_GATEWAY_<NAME>`.
 */
import { ACCESS_LOG_FLAGS } from '@conclave/access-log';
import { ETCD_DEFAULTS } from '@conclave/base';
import { FEED_FLAGS } from '@conclave/feed';
import {
  CIPHER_FLAGS,
  CLIENT_TLS_FLAGS,
  type CommonFlags,
  CONSOLE_FLAG,
  GRPC_LIMIT_FLAGS,
  JSON_API_FLAG,
  LINK_TLS_FLAGS,
  MEMORY_LIMIT_FLAG,
  METRICS_FLAG,
  NOT_PROTECTIVE,
  ORIGIN_FLAGS,
  defineFlags,
  defineSecurityFlags,
  logFlags,
} from '@conclave/process';

export const GATEWAY_GROUPS = [
  [
    'Gateway',
    defineFlags([
      [
        'name',
        'string',
        'gateway',
        'Name of this gateway in its own logs and in the logs of members.',
      ],
      [
        'listen-client-urls',
        'list',
        'http://localhost:2379',
        'Comma-separated URLs to listen on for client traffic.',
      ],
      [
        'advertise-client-urls',
        'list',
        '',
        'Comma-separated URLs of the gateways, which replace the client URLs in the member list. ' +
          "With 'auto' in the list, a client that used an unlisted address receives that address.",
      ],
      JSON_API_FLAG,
      CONSOLE_FLAG,
      ['enable-v2', 'bool', true, 'Serve the etcd v2 API at /v2/.'],
      [
        'max-request-bytes',
        'uint',
        ETCD_DEFAULTS.maxRequestBytes,
        'Maximum size of a client request in bytes. If it is not set, the gateway uses the highest ' +
          'value of the members.',
      ],
      ...GRPC_LIMIT_FLAGS,
      [
        'election-timeout',
        'uint',
        ETCD_DEFAULTS.electionMs,
        'Election timeout in milliseconds, from which the gateway derives its request timeouts. If ' +
          'it is not set, the gateway uses the highest value of the members.',
      ],
      [
        'shutdown-grace',
        'duration',
        '2s',
        'Time that in-flight requests have to complete after SIGTERM.',
      ],
      MEMORY_LIMIT_FLAG,
      [
        'dry-run',
        'bool',
        false,
        'Validate the settings and the TLS files, and exit without listening.',
      ],
    ]),
  ],
  [
    'Finding the members',
    defineFlags([
      [
        'endpoints',
        'list',
        'http://localhost:2380',
        'Comma-separated peer URLs of one or more members. The gateway discovers the other ' +
          'members from them.',
      ],
      [
        'discovery',
        'string',
        '',
        'Comma-separated discovery URLs of the cluster, used to find the members. Can be ' +
          'combined with --endpoints.',
      ],
      ['discovery-proxy', 'string', '', 'HTTP proxy for requests to the --discovery URL.'],
      [
        'discovery-token',
        'string',
        '',
        'V3 discovery: token that the cluster was bootstrapped with, used to find the members.',
      ],
      [
        'discovery-endpoints',
        'list',
        '',
        'V3 discovery: comma-separated client URLs of the etcd or Conclave cluster that stores ' +
          'the token.',
      ],
      ['discovery-user', 'string', '', 'V3 discovery: credentials as name:password.'],
      [
        'discovery-cacert',
        'string',
        '',
        'V3 discovery: path to the CA bundle used to verify the server.',
        { security: true },
      ],
      ['discovery-cert', 'string', '', 'V3 discovery: path to the client certificate.'],
      ['discovery-key', 'string', '', 'V3 discovery: path to the client private key.'],
    ]),
  ],
  [
    'Security',
    defineSecurityFlags([
      ...CLIENT_TLS_FLAGS,
      ...LINK_TLS_FLAGS,
      ...CIPHER_FLAGS,
      [
        'insecure-skip-tls-verify',
        'bool',
        false,
        'Skip verification of member certificates (insecure). Required if the members use ' +
          '--peer-auto-tls.',
        NOT_PROTECTIVE,
      ],
      ...ORIGIN_FLAGS,
    ]),
  ],
  [
    'Monitoring and logging',
    defineFlags([
      [
        'listen-metrics-urls',
        'list',
        '',
        'Comma-separated additional URLs that serve only the metrics and health endpoints.',
      ],
      METRICS_FLAG,
      ...logFlags(),
      ...ACCESS_LOG_FLAGS,
    ]),
  ],
  ['Change feed', defineFlags([...FEED_FLAGS])],
] as const;

export type GatewayFlag = (typeof GATEWAY_GROUPS)[number][1][number];

export const GATEWAY_FLAGS = GATEWAY_GROUPS.flatMap(([, flags]): readonly GatewayFlag[] => flags);

/** The flags that `--help` describes. */
export const COMMON_FLAGS: CommonFlags<GatewayFlag['name']> = {
  Gateway: ['name', 'listen-client-urls', 'advertise-client-urls', 'memory-limit'],
  'Finding the members': ['endpoints', 'discovery'],
  Security: [
    'cert-file',
    'key-file',
    'trusted-ca-file',
    'client-cert-auth',
    'peer-cert-file',
    'peer-key-file',
    'peer-trusted-ca-file',
  ],
  Monitoring: ['listen-metrics-urls', 'log-level'],
};
