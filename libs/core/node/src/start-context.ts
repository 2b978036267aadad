import type { FatalCause } from '@conclave/base';
import type { MemberTestHooks, OpenedMember } from '@conclave/member';
import { PeerAddresses } from '@conclave/peer-links';
import { SYSTEM_CLOCK } from '@conclave/process';
import { Tls } from '@conclave/sockets';
import type { Telemetry } from '@conclave/telemetry';
import type { NodeConfig } from './config/node-config.js';
import { MemberRevocations } from './auth/member-revocations.js';

/** Each hook is called once, before the objects that it receives are used. */
export interface FailpointHooks extends MemberTestHooks {
  member(parts: OpenedMember): void;
}

/** What a member needs from its process and its build. */
export interface NodeHooks {
  /** Exits at once, without flushing. `cause` is set if the data must not be used again. */
  readonly fatal: (message: string, cause?: FatalCause) => void;
  /** The member was removed from the cluster. Exits after `delayMs`. */
  readonly removed: (delayMs: number) => void;
  /** Null unless this is a build with failpoints. */
  readonly failpoints: FailpointHooks | null;
}

/** What the start-up needs. */
export interface StartContext {
  readonly config: NodeConfig;
  readonly telemetry: Telemetry;
  readonly hooks: NodeHooks;
  readonly clientTls: Tls | null;
  readonly peerTls: Tls | null;
  readonly revocations: MemberRevocations;
  readonly addresses: PeerAddresses;
}

/** Reads the certificates and keys. Throws if a file cannot be used. */
export function startContext(config: NodeConfig, probe: Telemetry, hooks: NodeHooks): StartContext {
  const anyServer = config.peerTlsAnyServer;
  const clientTls = config.clientTls && new Tls(config.clientTls, { probe, label: 'clients' });
  const srvDomain = config.bootstrap.type === 'srv' ? config.bootstrap.domain : null;
  const peerTls =
    config.peerTls && new Tls(config.peerTls, { probe, anyServer, srvDomain, label: 'peers' });
  const addresses = new PeerAddresses(SYSTEM_CLOCK);
  const revocations = new MemberRevocations(config.dataDir, { clientTls, peerTls }, probe);
  return { config, telemetry: probe, hooks, clientTls, peerTls, revocations, addresses };
}
