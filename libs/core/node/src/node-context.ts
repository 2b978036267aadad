import type { AuthPorts } from '@conclave/api';
import type { SealedStore } from '@conclave/backup';
import type { Tracer } from '@conclave/base';
import type { NodeConfig } from './config/node-config.js';
import type { StartContext } from './start-context.js';
import type { OpenedNode } from './startup/start-member.js';

/** Everything that is loaded before the member is assembled. */
export interface NodeContext extends StartContext {
  readonly tracer: Tracer | null;
  readonly auth: AuthPorts;
  /** Null without `--backup-url`. */
  readonly archiveStore: SealedStore | null;
  readonly opened: OpenedNode;
}

/** etcd's request timeout: 5 seconds for queueing and disk I/O, plus two elections. */
export function requestTimeoutMs({ electionMs }: NodeConfig): number {
  return 5_000 + 2 * electionMs;
}
