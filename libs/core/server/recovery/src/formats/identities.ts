/** How flags, a data directory and peers identify the members. */

/** The owner of a data directory. */
export interface MemberIdentity {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  /** A random 64-bit ID of this directory. */
  readonly incarnation: bigint;
}

/** The bootstrap flags. Operators usually keep passing them after the first start. */
export interface BootstrapFlags {
  readonly name: string;
  readonly advertisePeerURLs: readonly string[];
  /** Includes this member. */
  readonly initialCluster: readonly {
    readonly name: string;
    readonly peerURLs: readonly string[];
  }[];
}

/** A member as reported by flags or by another member, possibly before it is in the log. */
export interface KnownPeer {
  readonly id: bigint;
  readonly name: string;
  readonly peerURLs: readonly string[];
}

/** The member list as another member reports it. */
export interface RemoteCluster {
  readonly clusterId: bigint;
  readonly members: readonly (KnownPeer & {
    readonly isLearner?: boolean;
    readonly hasStarted?: boolean;
  })[];
  /** Absent while the process waits to start. */
  readonly hasLeader?: boolean;
}
