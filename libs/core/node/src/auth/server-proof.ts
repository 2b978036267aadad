/**
 * A gateway can act as any user, and a new member receives all data. While authentication is on, both
 * must therefore prove on the peer port that they are servers. A certificate from the CA is no proof by
 * itself, because users often share that CA.
 *
 * Configured members need no proof, as in etcd, whose installers do not mark their certificates.
 */
import type { Socket } from 'node:net';
import type { Probe } from '@conclave/base';
import { PEER_NAME, type Tls, identityOf } from '@conclave/sockets';
import { SERVER_PROOF_REMEDY } from '@conclave/wire';
import type { NodeConfig } from '../config/node-config.js';

type Policy = Pick<NodeConfig, 'isPeerNetworkTrusted' | 'peerTls'>;

const REFUSED = 'conclave_server_unproven_peer_refused_timestamp_seconds';

export class ServerProof {
  readonly #policy: Policy;
  readonly #probe: Probe;
  /** Whether authentication is on, or this member is about to enable it. */
  readonly isRequired: () => boolean;

  constructor(policy: Policy, probe: Probe, isRequired: () => boolean) {
    this.#policy = policy;
    this.#probe = probe;
    this.isRequired = isRequired;
    probe.gauge(REFUSED, 0);
  }

  /** The listener has already rejected a certificate that lacks the allowed names. */
  isGivenBy(socket: Socket): boolean {
    const { certificate } = identityOf(socket);
    return isProof(this.#policy, certificate?.hostnames ?? null);
  }

  /** Records the refusal of a peer without proof, and returns its text. */
  refuse(what: 'a gateway' | 'a member that joins automatically'): string {
    this.#probe.gauge(REFUSED, Math.floor(Date.now() / 1_000));
    return `authentication is enabled, so ${what} must prove that it is a server: ${SERVER_PROOF_REMEDY}`;
  }
}

export function enablesAuth({ rootPasswordFile, rootPassword }: NodeConfig): boolean {
  return rootPasswordFile !== '' || Boolean(rootPassword);
}

/** Reports whether this member would accept the proof of a server that has the same settings. */
export function acceptsOwnProof(config: Policy, tls: Tls | null): boolean {
  const leaf = tls?.requiresClientCertificate ? tls.refresh()?.chain[0] : undefined;
  return isProof(config, leaf?.altNames.dns ?? null);
}

/** `hostnames` is null without a verified certificate. */
function isProof(
  { isPeerNetworkTrusted, peerTls }: Policy,
  hostnames: readonly string[] | null,
): boolean {
  if (isPeerNetworkTrusted) return true;
  if (hostnames === null || peerTls === null) return false;
  const allowed = [...peerTls.allowedCommonNames, ...peerTls.allowedHostnames];
  return allowed.length > 0 || hostnames.includes(PEER_NAME);
}
