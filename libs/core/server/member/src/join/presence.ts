/**
 * Shows members without data that this cluster exists (ADR 20): it announces the cluster to disconnected
 * peers, and passes the bootstrap decision to initial members that are late.
 */
import {
  type JoinHandler,
  type JoinRecord,
  type JoinRequest,
  type JoinResponse,
  type JoinStore,
  type JoinTransport,
  STATUS_TIMEOUT_MS,
  readJoinRecord,
  sharesUrl,
  writeJoinRecord,
} from '@conclave/recovery';
import type { Replica } from '@conclave/replica';
import type { Member } from '../member.js';

const ANNOUNCE_MS = 1_000;

/** The ports that the host of a member provides. */
export interface PresenceHostPorts {
  /** See `JoinRequest`. */
  readonly token: string;
  readonly transport: JoinTransport;
  readonly store: JoinStore;
}

export interface PresencePorts extends PresenceHostPorts {
  readonly replica: Replica;
  readonly peerURLs: readonly string[];
  /** Returns the incarnation with which a member has connected, if it has. */
  incarnationOf(id: bigint): bigint | null;
}

export class Presence {
  readonly record: JoinRecord | null;
  readonly #ports: PresencePorts;
  /** The members to which an announcement is in flight. */
  readonly #announcing = new Set<bigint>();
  #announceMs = 0;

  constructor(ports: PresencePorts) {
    this.#ports = ports;
    this.record = readJoinRecord(ports.store);
    // If the other files were lost from now on, this incarnation would have forgotten its votes.
    if (this.record !== null && this.record.incarnation !== 0n) {
      writeJoinRecord(ports.store, { ...this.record, incarnation: 0n });
    }
  }

  /** A wiped peer may not have this member in its configuration. */
  poll(nowMs: number): void {
    if (nowMs < this.#announceMs) return;
    this.#announceMs = nowMs + ANNOUNCE_MS;
    const { replica, transport, token } = this.#ports;
    const { clusterId, memberId, machine } = replica;
    // The peer's configuration has the registered URLs, which may be spelled differently.
    const registered = machine.members.find(({ id }) => id === memberId)?.peerURLs ?? [];
    const peerURLs = [...new Set([...this.#ports.peerURLs, ...registered])];
    const request = { type: 'announce', token, peerURLs, clusterId } as const;
    for (const { id, peerURLs: urls } of machine.members) {
      if (replica.isConnected(id) || this.#announcing.has(id)) continue;
      this.#announcing.add(id);
      transport.send(urls, request, STATUS_TIMEOUT_MS, () => {
        this.#announcing.delete(id);
      });
    }
  }

  /** The response without `--auto-join`. The incarnations in a decision identify members, so it is not public. */
  respond({ type, peerURLs }: JoinRequest): JoinResponse {
    const { replica, incarnationOf } = this.#ports;
    const decision = this.record?.decision;
    const requester = decision?.members.find((one) => sharesUrl(one.peerURLs, peerURLs));
    const listed = replica.machine.members.find(({ id }) => id === requester?.id);
    const isLate = listed !== undefined && (incarnationOf(listed.id) ?? listed.incarnation) === 0n;
    return type === 'status' && decision && isLate
      ? { type: 'bootstrapping', decision }
      : { type: 'unsupported' };
  }
}

/** For a member without `--auto-join`. The host passes the requests of other members to the result. */
export function attachPresence(member: Member, host: PresenceHostPorts): JoinHandler {
  const { replica, options, incarnations } = member;
  const incarnationOf = (id: bigint): bigint | null => incarnations.of(id);
  const presence = new Presence({ ...host, replica, peerURLs: options.peerURLs, incarnationOf });
  member.attach({ poll: (nowMs) => presence.poll(nowMs) });
  return (request, respond) => respond(presence.respond(request));
}
