/** The flags of the client endpoints, which members and gateways share. */
import { DEFAULT_GRPC_LIMITS as LIMITS, type GrpcLimits } from '@conclave/grpc';
import { type FlagSubset, type FlagsOf, NOT_PROTECTIVE } from '../flags/flag-table.js';
import type { Flag } from '../flags/flag-values.js';

/** As in etcd, a gRPC message may exceed `--max-request-bytes` by this much. */
const GRPC_OVERHEAD_BYTES = 512 * 1024;
const INT32_MAX = 0x7fff_ffff;
const UINT32_MAX = 0xffff_ffff;

export const GRPC_LIMIT_FLAGS = [
  [
    'max-concurrent-streams',
    'uint',
    LIMITS.concurrentStreamsMax,
    'Maximum number of concurrent HTTP/2 streams per client connection.',
  ],
  [
    'grpc-keepalive-min-time',
    'duration',
    LIMITS.keepaliveMinTimeMs,
    'Minimum interval that a client must wait between keepalive pings.',
  ],
  [
    'grpc-keepalive-interval',
    'duration',
    LIMITS.keepaliveIntervalMs,
    'Idle time after which the server pings a client to check the connection. 0 disables pings.',
  ],
  [
    'grpc-keepalive-timeout',
    'duration',
    LIMITS.keepaliveTimeoutMs,
    'Time to wait for a ping response before closing the connection. 0 disables pings.',
  ],
] as const;

export const ORIGIN_FLAGS = [
  [
    'cors',
    'list',
    '*',
    'Comma-separated origins whose web pages may use the APIs. * admits other pages only to the ' +
      'health checks and the version.',
    NOT_PROTECTIVE,
  ],
  [
    'host-aliases',
    'list',
    '',
    'Comma-separated further host names of this server. While authentication is off, loopback ' +
      'listeners reject plaintext HTTP requests for unknown names. If set, all listeners do.',
    NOT_PROTECTIVE,
  ],
  [
    'host-whitelist',
    'list',
    '',
    'Comma-separated list of the only hosts accepted in the Host header of HTTP requests, even ' +
      'with authentication. * accepts any host.',
    { security: (asked: string) => asked === '*' },
  ],
] as const;

export const JSON_API_FLAG = [
  'enable-grpc-gateway',
  'bool',
  true,
  'Serve the JSON API at /v3/ and the plain HTTP API at /api/.',
] as const;

export const CONSOLE_FLAG = [
  'console',
  'bool',
  true,
  'Serve the web console at /console/.',
] as const;

export const METRICS_FLAG = [
  'metrics',
  'enum',
  'basic',
  'Level of detail of the exported metrics. "extensive" adds gRPC latency histograms.',
  { values: ['basic', 'extensive'] },
] as const;

type EndpointFlag =
  | FlagsOf<typeof GRPC_LIMIT_FLAGS | typeof ORIGIN_FLAGS>
  | FlagsOf<[typeof JSON_API_FLAG, typeof CONSOLE_FLAG, typeof METRICS_FLAG]>
  // Their defaults differ between members and gateways.
  | Flag<'max-request-bytes', 'uint'>
  | Flag<'enable-v2', 'bool'>;

export interface EndpointConfig {
  readonly maxRequestBytes: number;
  readonly limits: Partial<GrpcLimits> & Pick<GrpcLimits, 'messageBytesMax'>;
  readonly cors: readonly string[];
  readonly hostAliases: readonly string[];
  readonly hostWhitelist: readonly string[];
  readonly extensiveMetrics: boolean;
  /** Serve the JSON API at `/v3/` and the plain HTTP API at `/api/`. */
  readonly jsonGateway: boolean;
  /** Serve etcd's v2 API at `/v2/`. */
  readonly v2: boolean;
  /** Serve the web console at `/console/`. */
  readonly console: boolean;
}

/** Returns the limit on a gRPC message for a value of `--max-request-bytes`. */
export function messageBytesMax(maxRequestBytes: number): number {
  return Math.min(maxRequestBytes + GRPC_OVERHEAD_BYTES, INT32_MAX);
}

export function readEndpointConfig(read: FlagSubset<EndpointFlag>): EndpointConfig {
  const maxRequestBytes = read.number('max-request-bytes');
  return {
    maxRequestBytes,
    limits: {
      messageBytesMax: messageBytesMax(maxRequestBytes),
      concurrentStreamsMax: Math.min(read.number('max-concurrent-streams'), UINT32_MAX),
      keepaliveMinTimeMs: read.durationMs('grpc-keepalive-min-time'),
      keepaliveIntervalMs: read.durationMs('grpc-keepalive-interval'),
      keepaliveTimeoutMs: read.durationMs('grpc-keepalive-timeout'),
    },
    cors: read.list('cors'),
    hostAliases: read.list('host-aliases'),
    hostWhitelist: read.list('host-whitelist'),
    extensiveMetrics: read.text('metrics') === 'extensive',
    jsonGateway: read.bool('enable-grpc-gateway'),
    v2: read.bool('enable-v2'),
    console: read.bool('console'),
  };
}
