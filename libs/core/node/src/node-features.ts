/**
 * The interfaces through which optional features attach to a member's process (ADR 28).
 * apps/node/src/features.ts implements them.
 */
import type { CallHandler, Probe } from '@conclave/base';
import type { EndpointFactory, NodeView } from '@conclave/client-endpoints';
import type { Member, OwnRegistration } from '@conclave/member';
import type {
  BackupFacts,
  ConfiguredMembers,
  KnownPeer,
  MemberIdentity,
  Observations,
  StartFlags,
} from '@conclave/recovery';
import type { Http1Handler } from '@conclave/sockets';
import type { V2State } from '@conclave/statemachine';
import type { CopyDetector, MemberDirectory } from '@conclave/storage';
import type { Bootstrap } from './config/bootstrap-config.js';
import type { NodeConfig } from './config/node-config.js';
import type { NodeContext } from './node-context.js';
import type { ServerProof } from './auth/server-proof.js';
import type { LinkNetwork } from './peers/peer-network.js';
import type { StartContext } from './start-context.js';

export interface NodeFeatures {
  readonly startup: StartupFeatures;
  /** Runs before the data is opened. Throws if a file that a feature needs cannot be used. */
  prepare(context: StartContext): PreparedFeatures;
}

/** These report facts and carry out steps. The core alone decides how the member starts. */
export interface StartupFeatures {
  /** Without it, the member stops at any v2 entry or key. */
  readonly newV2State?: () => V2State;
  /** Without it, a copy of the running member's directory may fail or be unusable. */
  readonly newCopyDetector?: () => CopyDetector;
  findMembers(
    config: NodeConfig,
    bootstrap: DynamicBootstrap,
    probe: Probe,
    isDryRun: boolean,
  ): MemberSource;
  readonly backups: {
    restoreFlags(config: NodeConfig): StartFlags['restore'];
    /** Rejects if a store is unreachable. */
    read(config: NodeConfig, probe: Probe): Promise<BackupFacts>;
    removeFirstStartMark(config: NodeConfig): Promise<void>;
    readEnd(config: NodeConfig): Promise<Observations['backupEnd']>;
    /** Creates the member in an empty directory. A failure or a crash leaves no member there. */
    restore(
      context: StartContext,
      point: string,
      home: MemberDirectory,
      member: MemberIdentity & { readonly members: readonly KnownPeer[] },
    ): Promise<void>;
  };
  /** Handles a directory that `etcdutl snapshot restore` has created. */
  readonly etcdData: {
    needsConversion(config: Pick<NodeConfig, 'dataDir' | 'walDir'>): Promise<boolean>;
    convert(config: NodeConfig, probe: Probe): Promise<void>;
  };
}

/** A discovery token or DNS. */
export type DynamicBootstrap = Exclude<Bootstrap, { readonly type: 'static' }>;

export interface MemberSource {
  /** Rejects if the source is unavailable. */
  resolve(registration?: OwnRegistration): Promise<ConfiguredMembers>;
  close(): void;
}

export interface PreparedFeatures {
  /** Wraps the handler for the calls of clients and gateways. */
  readonly observeCalls: (handler: CallHandler) => CallHandler;
  /** Gateways should send the client's address with every call, and not only with writes. */
  readonly needsClientAddresses?: boolean;
  /** Runs as soon as the member is constructed. */
  attach(node: AssembledNode): readonly NodeAttachment[];
}

export interface AssembledNode extends NodeContext {
  readonly member: Member;
  readonly network: LinkNetwork;
  readonly proof: ServerProof;
  readonly view: NodeView;
  /** Returns the current metrics, optionally only those whose names have one of the prefixes. */
  readonly exposition: (prefixes?: readonly string[]) => string;
}

/** What one feature adds to the process. The steps of its life are listed in order. */
export interface NodeAttachment {
  readonly endpoints?: readonly EndpointFactory[];
  /** Serves more paths on the peer port, and passes the other requests to `next`. */
  readonly peerRoutes?: (next: Http1Handler) => Http1Handler;
  /** Updates gauges, once per second and before each scrape. */
  readonly collectMetrics?: () => void;
  /** The member has begun to serve clients. */
  readonly serving?: () => void;
  /** Shutdown has begun. The member serves calls until the result settles. */
  readonly beginShutdown?: () => Promise<void> | void;
  /** All calls have ended, but the member still runs. */
  readonly drained?: () => Promise<unknown>;
  /** The member has stopped. Its directory stays locked until the result settles. */
  readonly stopped?: () => Promise<void> | void;
}
