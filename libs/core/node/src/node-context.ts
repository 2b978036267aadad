import type { AuthPorts } from '@conclave/api';
import type { Tracer } from '@conclave/base';
import type { OpenedMember } from '@conclave/member';
import type { KnownPeer } from '@conclave/recovery';
import type { MemberDirectory } from '@conclave/storage';
import type { StartContext } from './start-context.js';
import type { InitialMember } from './config/bootstrap-config.js';

export interface OpenedNode extends OpenedMember {
  readonly home: MemberDirectory;
  /** The members that are known before the log is applied. Empty after a restart. */
  readonly known: readonly KnownPeer[];
  /** The initial cluster, from the flags or from discovery. */
  readonly initialMembers: readonly InitialMember[];
}

/** Everything that is loaded before the member is assembled. */
export interface NodeContext extends StartContext {
  readonly tracer: Tracer | null;
  readonly auth: AuthPorts;
  readonly opened: OpenedNode;
}
