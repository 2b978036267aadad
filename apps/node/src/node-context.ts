import type { AuthPorts } from '@conclave/api';
import type { SealedStore } from '@conclave/backup';
import type { Tracer } from '@conclave/base';
import type { PeerAddresses } from '@conclave/peer-links';
import type { Tls } from '@conclave/sockets';
import type { Telemetry } from '@conclave/telemetry';
import type { NodeConfig } from './config/node-config.js';
import type { FailpointHooks } from './failpoints/hooks.js';
import type { OpenedNode } from './bootstrap/open-member.js';

/** What a member needs from its process and its build. */
export interface NodeHooks {
  /** Exits at once, without flushing. `cause` is set if the data must not be used again. */
  readonly fatal: (message: string, cause?: 'corrupt' | 'rolled-back') => void;
  /** The member was removed from the cluster. Exits after `delayMs`. */
  readonly removed: (delayMs: number) => void;
  /** Null unless this is a build with failpoints. */
  readonly failpoints: FailpointHooks | null;
  /** The highest feature number that this build supports. */
  readonly featureSupported: number;
}

/** Everything that is loaded before the member is assembled. */
export interface NodeContext {
  readonly config: NodeConfig;
  readonly telemetry: Telemetry;
  readonly tracer: Tracer | null;
  readonly hooks: NodeHooks;
  readonly clientTls: Tls | null;
  readonly peerTls: Tls | null;
  readonly addresses: PeerAddresses;
  readonly auth: AuthPorts;
  /** Null without `--backup-url`. */
  readonly archiveStore: SealedStore | null;
  readonly opened: OpenedNode;
}

/** etcd's request timeout: 5 seconds for queueing and disk I/O, plus two elections. */
export function requestTimeoutMs({ electionMs }: NodeConfig): number {
  return 5_000 + 2 * electionMs;
}
