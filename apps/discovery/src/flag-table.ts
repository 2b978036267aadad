/** The flags of the discovery service. Each can also be set with `CONCLAVE_DISCOVERY_<NAME>`. */
import { DEFAULT_HTTP_OPTIONS as HTTP, DEFAULT_STORE_LIMITS as STORE } from '@conclave/discovery';
import {
  CIPHER_FLAGS,
  CLIENT_TLS_FLAGS,
  type CommonFlags,
  defineFlags,
  defineSecurityFlags,
  logFlags,
} from '@conclave/process';

export const DISCOVERY_GROUPS = [
  [
    'Service',
    defineFlags([
      [
        'listen-client-urls',
        'list',
        'http://localhost:8087',
        'Comma-separated URLs to listen on for the discovery API and web page.',
      ],
      [
        'advertise-url',
        'string',
        '',
        'Base of the discovery URLs that the service returns, such as ' +
          'https://discovery.example.org. Defaults to the scheme and the Host header of the request.',
      ],
      [
        'data-dir',
        'string',
        'discovery.conclave',
        'Path to the directory of the local token registry. Ignored if --backend is set.',
      ],
      [
        'token-ttl',
        'duration',
        STORE.tokenTtlMs,
        'Time after which a token expires unless a running cluster renews it. 0 disables expiry.',
      ],
      [
        'initial-tokens',
        'list',
        '',
        'Comma-separated token=size pairs to create at start-up if they do not exist.',
      ],
      [
        'shutdown-grace',
        'duration',
        '2s',
        'Time that in-flight requests have to complete after SIGTERM.',
      ],
    ]),
  ],
  [
    'Backend',
    defineFlags([
      [
        'backend',
        'list',
        '',
        'Comma-separated client URLs of a Conclave or etcd cluster that stores the registry ' +
          'instead of --data-dir. Several discovery services can share one backend.',
      ],
      ['backend-prefix', 'string', '/_etcd/registry', 'Key prefix of the registry in the backend.'],
      ['backend-user', 'string', '', 'Credentials for the backend as name:password.'],
      [
        'backend-cacert',
        'string',
        '',
        'Path to the CA bundle used to verify the backend.',
        { security: true },
      ],
      ['backend-cert', 'string', '', 'Path to the client certificate for the backend.'],
      ['backend-key', 'string', '', 'Path to the private key for --backend-cert.'],
    ]),
  ],
  [
    'Limits',
    defineFlags([
      [
        'max-tokens',
        'uint',
        STORE.tokensMax,
        'Maximum number of tokens. Those of --initial-tokens count, but are always created.',
      ],
      [
        'max-members',
        'uint',
        STORE.membersPerTokenMax,
        'Maximum cluster size, and maximum number of registrations per token.',
      ],
      [
        'max-value-bytes',
        'uint',
        HTTP.valueBytesMax,
        'Maximum size of a member registration in bytes.',
      ],
      ['max-body-bytes', 'uint', HTTP.bodyBytesMax, 'Maximum size of a request body in bytes.'],
      [
        'max-registry-bytes',
        'uint',
        STORE.bytesMax,
        'Maximum total size of all registrations in bytes. Ignored if --backend is set.',
      ],
      [
        'max-waiting',
        'uint',
        HTTP.waitingMax,
        'Maximum number of concurrent long polls and event streams.',
      ],
      [
        'wait-timeout',
        'duration',
        HTTP.waitMs,
        'Time after which a long poll returns if no event has occurred.',
      ],
      [
        'request-rate',
        'uint',
        HTTP.requestsPerSecond,
        'Maximum requests per second from each client address. 0 disables the limit.',
      ],
      [
        'token-rate',
        'uint',
        HTTP.tokensPerMinute,
        'Maximum new tokens per minute from each client address. 0 disables the limit.',
      ],
    ]),
  ],
  ['Security', defineSecurityFlags([...CLIENT_TLS_FLAGS, ...CIPHER_FLAGS])],
  [
    'Monitoring and logging',
    defineFlags([
      [
        'listen-metrics-urls',
        'list',
        '',
        'Comma-separated additional URLs that serve only the metrics and health endpoints.',
      ],
      ...logFlags(),
    ]),
  ],
] as const;

export type DiscoveryFlag = (typeof DISCOVERY_GROUPS)[number][1][number];

export const DISCOVERY_FLAGS = DISCOVERY_GROUPS.flatMap(
  ([, flags]): readonly DiscoveryFlag[] => flags,
);

/** The flags that `--help` describes. */
export const COMMON_FLAGS: CommonFlags<DiscoveryFlag['name']> = {
  Service: ['listen-client-urls', 'advertise-url', 'data-dir', 'initial-tokens', 'token-ttl'],
  Security: ['cert-file', 'key-file', 'trusted-ca-file'],
  Monitoring: ['listen-metrics-urls', 'log-level'],
};
