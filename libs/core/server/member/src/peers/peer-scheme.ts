/**
 * Follows a change of the peer URLs from `http` to `https` at the same address (ADR 30).
 *
 * The cluster's record of a member's peer URLs does not change with its flags. A member whose peer port
 * now requires TLS registers the new scheme itself. It never registers `http` in place of `https`,
 * because that is also what a restart with incomplete settings looks like.
 */
import { type Probe, hexId } from '@conclave/base';
import { type Replica, memberProposal } from '@conclave/replica';
import { MemberUpdate, RequestField } from '@conclave/wire';

/** In election timeouts: long enough to receive a message from every peer that is running. */
const LEADERLESS_ELECTIONS = 3;
const TIMEOUT_MS = 5_000;

export interface PeerUrlFlags {
  readonly peerURLs: readonly string[];
  readonly listenPeerURLs: readonly string[];
}

type SchemeReplica = Pick<
  Replica,
  'memberId' | 'machine' | 'published' | 'leaderId' | 'electionMs' | 'propose'
>;

const isPlaintext = (url: string): boolean => url.startsWith('http:');
const isTls = (url: string): boolean => url.startsWith('https:');
const withTls = (url: string): string => url.replace(/^http:/, 'https:');
const withoutTls = (url: string): string => url.replace(/^https:/, 'http:');
const portOf = (url: string): string => /:(\d+)\/?$/.exec(url)?.[1] ?? '';

/**
 * Returns the URLs at which to dial a peer. If all members restart with TLS at once, none can register
 * its new URL until they have connected.
 */
export function urlsToDial(registered: readonly string[], flags: PeerUrlFlags): string[] {
  return [...registered, ...(flags.listenPeerURLs.some(isTls) ? registered.map(withTls) : [])];
}

export class PeerScheme {
  readonly #flags: PeerUrlFlags;
  readonly #replica: SchemeReplica;
  readonly #probe: Probe;
  #state: 'starting' | 'warned' | 'registering' | 'done' = 'starting';
  #leaderlessSinceMs: number | null = null;

  constructor(flags: PeerUrlFlags, replica: SchemeReplica, probe: Probe) {
    this.#flags = flags;
    this.#replica = replica;
    this.#probe = probe;
  }

  /** Whether the cluster expects TLS on a peer port that this member has opened without it. */
  get hasLostTls(): boolean {
    const { peerURLs, listenPeerURLs } = this.#flags;
    // A proxy may terminate TLS, in which case the member advertises the proxy's URL.
    const isLost = (url: string): boolean => isTls(url) && peerURLs.includes(withoutTls(url));
    return !listenPeerURLs.some(isTls) && this.#registered.some(isLost);
  }

  /** Why a change of scheme may keep this member from its cluster, and what to do. Null if there is none. */
  get obstacle(): string | null {
    if (this.#replica.published) return null;
    const registered = this.#registered;
    if (this.hasLostTls) {
      const update = `conclavectl member update ${hexId(this.#replica.memberId)} --peer-urls ${registered.map(withoutTls).join()}`;
      return (
        `its peer URL is registered as ${registered.join()}, but it was started without TLS. No data is lost; ` +
        `restart it with its TLS settings. To turn TLS off, do that first, and then run: ${update}`
      );
    }
    if (!registered.some((url) => this.#requiresTls(url))) return null;
    return (
      `its peer URL is registered as ${registered.join()}, but now requires TLS. No data is lost. ` +
      'Give every member a peer certificate for its host, the same --peer-trusted-ca-file, and an ' +
      '--initial-advertise-peer-urls with the scheme that it listens on. ' +
      'This member then runs the `member update` itself. To undo the change, restart it with its http URLs'
    );
  }

  poll(nowMs: number): void {
    if (this.#state === 'registering' || this.#state === 'done') return;
    // Until then, the member list may be historical.
    if (this.#replica.published) return this.#register();
    const { leaderId, electionMs } = this.#replica;
    this.#leaderlessSinceMs = leaderId === 0n ? (this.#leaderlessSinceMs ?? nowMs) : null;
    const leaderlessMs = nowMs - (this.#leaderlessSinceMs ?? nowMs);
    if (this.#state === 'warned' || leaderlessMs < LEADERLESS_ELECTIONS * electionMs) return;
    const reason = this.obstacle;
    if (reason === null) return;
    this.#state = 'warned';
    this.#probe.log('error', 'this member has no leader after a change of its TLS settings', {
      reason,
    });
  }

  get #registered(): readonly string[] {
    const { machine, memberId } = this.#replica;
    return machine.members.find(({ id }) => id === memberId)?.peerURLs ?? [];
  }

  /** While a port accepts both schemes, peers and gateways without certificates may still use it. */
  #requiresTls(url: string): boolean {
    const { listenPeerURLs: all } = this.#flags;
    const onPort = all.filter((one) => portOf(one) === portOf(url));
    // If no listener has the URL's port, it is mapped to one of the others.
    return isPlaintext(url) && (onPort.length > 0 ? onPort : all).every(isTls);
  }

  /** Succeeds once per start, so that it does not undo a later `member update`. */
  #register(): void {
    const { memberId } = this.#replica;
    const registered = this.#registered;
    const isOutdated = (url: string): boolean =>
      this.#requiresTls(url) && this.#flags.peerURLs.includes(withTls(url));
    this.#state = registered.some(isOutdated) ? 'registering' : 'done';
    if (this.#state === 'done') return;
    const peerUrls = [...new Set(registered.map((url) => (isOutdated(url) ? withTls(url) : url)))];
    const body = MemberUpdate.encode({ memberID: memberId, peerUrls: peerUrls.sort() });
    const update = memberProposal(RequestField.MEMBER_UPDATE, body);
    this.#replica.propose(update, TIMEOUT_MS, (outcome) => {
      this.#state = outcome.ok ? 'done' : 'starting';
      if (!outcome.ok) return;
      const { result } = outcome;
      const fields = { 'peer-urls': peerUrls.join() };
      if (result.ok) this.#probe.log('info', 'registered the TLS peer URLs of this member', fields);
      else {
        const text = 'failed to register the TLS peer URLs of this member';
        this.#probe.log('warn', text, { ...fields, error: result.code });
      }
    });
  }
}
