/**
 * Explains why a member has no leader if it no longer has its registered peer address, as after a reboot
 * at which DHCP or Docker has assigned other addresses. `PeerUrlCheck` covers a member that has a leader,
 * whose registered URLs are current and can be changed.
 *
 * A failed request to its own URL proves nothing alone: NAT, a proxy or a load balancer may not route it
 * back, and a name may resolve late or to a stale address. So the check also requires two of these signs:
 * - The flags advertise other URLs than the registered ones.
 * - Another member of this cluster responds at the registered URL.
 * - The URLs have IP addresses, so DNS is not involved.
 */
import { isIP } from 'node:net';
import { hexId } from '@conclave/base';
import { SETTINGS_DEFAULT } from '@conclave/member';
import { type LostAddress, sharesUrl } from '@conclave/recovery';
import { parseDialUrl } from '@conclave/sockets';
import type { PeerUrlCheckPorts } from './peer-url-check.js';

/** In election timeouts: long enough for members that can connect to elect a leader. */
const LEADERLESS_ELECTIONS = 3;
/** The other members may start later, and an operator is waiting for the result. */
const RECHECK_MS = 5_000;

export class LostAddressCheck {
  readonly #ports: PeerUrlCheckPorts;
  /** Null while the member has a leader. */
  #outage: { dueMs: number; hasWarned: boolean; result: LostAddress | undefined } | null = null;

  constructor(ports: PeerUrlCheckPorts) {
    this.#ports = ports;
  }

  get result(): LostAddress | undefined {
    return this.#outage?.result;
  }

  /** Call this periodically. It never rejects. */
  async poll(nowMs: number): Promise<void> {
    const { probe, replica } = this.#ports;
    if (replica.leaderId !== 0n) {
      this.#outage = null;
      return;
    }
    const firstMs = nowMs + LEADERLESS_ELECTIONS * replica.electionMs;
    const outage = (this.#outage ??= { dueMs: firstMs, hasWarned: false, result: undefined });
    // While a member replays its log, its member list is historical.
    if (nowMs < outage.dueMs || replica.appliedIndex < replica.commitIndex) return;
    outage.dueMs = Number.POSITIVE_INFINITY;
    outage.result = await this.#check();
    outage.dueMs = nowMs + RECHECK_MS;
    if (outage !== this.#outage || outage.result === undefined || outage.hasWarned) return;
    outage.hasWarned = true;
    probe.log('warn', 'this member has no leader, and no longer has its peer address', {
      ...outage.result,
    });
  }

  async #check(): Promise<LostAddress | undefined> {
    const { config, replica, query } = this.#ports;
    const { clusterId, memberId, machine } = replica;
    const urls = machine.members.find(({ id }) => id === memberId)?.peerURLs ?? [];
    const advertised = config.advertisePeerURLs;
    const isDefault = advertised.join() === SETTINGS_DEFAULT.advertisePeerURLs.join();
    const advertisesOthers =
      !isDefault && !sharesUrl(urls, [...advertised, ...config.listenPeerURLs]);
    const hasAddresses = [...urls, ...(advertisesOthers ? advertised : [])].every(hasIpAddress);
    if (urls.length === 0 || !(advertisesOthers || hasAddresses)) return undefined;
    const reports = await Promise.all(urls.map((url) => query(url).catch(() => null)));
    const responders = reports.map((report) =>
      report?.clusterId === clusterId ? report.memberId : null,
    );
    // A process of this cluster that reports no ID may be this member.
    if (responders.some((id) => id === memberId || id === undefined)) return undefined;
    const other = machine.members.find(({ id }) => responders.includes(id));
    if (other === undefined && !(advertisesOthers && hasAddresses)) return undefined;
    return {
      reason:
        `it is registered at ${urls.join()}` +
        (other === undefined ? '' : `, where ${other.name || hexId(other.id)} responds`) +
        (advertisesOthers ? `, but advertises ${advertised.join()}` : ''),
      advice:
        `give its machine the address of ${urls.join()} again, and restart it with that peer URL. If that is ` +
        'impossible and the other members cannot form a quorum, follow "Addresses have changed" in ' +
        'docs/guides/operators/troubleshooting.md',
    };
  }
}

function hasIpAddress(url: string): boolean {
  const to = parseDialUrl(url);
  return to.ok && 'host' in to.at && isIP(to.at.host) !== 0;
}
