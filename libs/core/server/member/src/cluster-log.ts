import { type Probe, hexId } from '@conclave/base';
import type { Alarm, MemberRecord, StateMachine } from '@conclave/statemachine';

/** By AlarmType number. */
export const ALARM_NAMES: Readonly<Record<number, 'NOSPACE' | 'CORRUPT'>> = {
  1: 'NOSPACE',
  2: 'CORRUPT',
};

type ClusterState = Pick<StateMachine, 'members' | 'alarms' | 'clusterVersion'>;

export interface ClusterLogOptions {
  readonly clusterId: bigint;
  readonly memberId: bigint;
}

/**
 * Logs changes of members, alarms and the cluster version with etcd's messages, which alert rules
 * match on.
 *
 * It compares the state machine with its state at the previous poll, which keeps this work off the
 * apply path. The state at startup is not logged.
 */
export class ClusterLog {
  readonly #probe: Probe;
  readonly #machine: ClusterState;
  readonly #self: Readonly<Record<string, string>>;
  #members: readonly MemberRecord[];
  #alarms: readonly Alarm[];
  #version: string;

  constructor(probe: Probe, machine: ClusterState, { clusterId, memberId }: ClusterLogOptions) {
    this.#probe = probe;
    this.#machine = machine;
    this.#self = { 'cluster-id': hexId(clusterId), 'local-member-id': hexId(memberId) };
    this.#members = machine.members;
    this.#alarms = machine.alarms;
    this.#version = machine.clusterVersion;
  }

  /** Call this on every poll. It costs three comparisons if nothing changed. */
  poll(): void {
    const { members, alarms, clusterVersion } = this.#machine;
    if (members !== this.#members) this.#membersChanged(members);
    if (alarms !== this.#alarms) this.#alarmsChanged(alarms);
    if (clusterVersion !== this.#version) this.#versionChanged(clusterVersion);
  }

  #membersChanged(members: readonly MemberRecord[]): void {
    const changes = membershipChanges(this.#members, members);
    this.#members = members;
    for (const { type, member } of changes) {
      if (type === 'added') this.#info('added member', 'added-peer', member, 'peer-urls');
      else if (type === 'updated')
        this.#info('updated member', 'updated-remote-peer', member, 'urls');
      else if (type === 'removed')
        this.#info('removed member', 'removed-remote-peer', member, 'urls');
      else {
        const id = { 'promoted-member-id': hexId(member.id) };
        this.#probe.log('info', 'promote member', { ...this.#self, ...id });
      }
    }
  }

  /** etcd's field names are irregular: `added-peer-peer-urls`, but `removed-remote-peer-urls`. */
  #info(message: string, prefix: string, member: MemberRecord, urls: string): void {
    this.#probe.log('info', message, {
      ...this.#self,
      [`${prefix}-id`]: hexId(member.id),
      [`${prefix}-${urls}`]: member.peerURLs,
      [`${prefix}-is-learner`]: member.isLearner,
    });
  }

  #alarmsChanged(alarms: readonly Alarm[]): void {
    const [before, now] = [this.#alarms, alarms];
    this.#alarms = alarms;
    for (const alarm of now) if (!hasAlarm(before, alarm)) this.#alarm('alarm raised', alarm);
    for (const alarm of before) if (!hasAlarm(now, alarm)) this.#alarm('alarm disarmed', alarm);
  }

  #alarm(message: string, { alarm, memberId }: Alarm): void {
    const name = ALARM_NAMES[alarm] ?? String(alarm);
    this.#probe.log('warn', message, { alarm: name, from: hexId(memberId) });
  }

  #versionChanged(version: string): void {
    const from = majorMinor(this.#version);
    this.#version = version;
    if (from === '') {
      const fields = { ...this.#self, 'cluster-version': majorMinor(version) };
      this.#probe.log('info', 'set initial cluster version', fields);
    } else {
      const fields = { ...this.#self, from, to: majorMinor(version) };
      this.#probe.log('info', 'updated cluster version', fields);
    }
  }
}

function hasAlarm(alarms: readonly Alarm[], { alarm, memberId }: Alarm): boolean {
  return alarms.some((one) => one.alarm === alarm && one.memberId === memberId);
}

/** Shortens `3.6.0` to `3.6`. */
function majorMinor(version: string): string {
  return version.split('.').slice(0, 2).join('.');
}

export interface MembershipChange {
  readonly type: 'added' | 'promoted' | 'updated' | 'removed';
  /** The member after the change, or before it if it was removed. */
  readonly member: MemberRecord;
}

/** Compares two member lists. Removals come first, as they do when a member is replaced. */
export function membershipChanges(
  before: readonly MemberRecord[],
  after: readonly MemberRecord[],
): MembershipChange[] {
  const changes: MembershipChange[] = before
    .filter(({ id }) => !after.some((member) => member.id === id))
    .map((member) => ({ type: 'removed', member }));
  for (const member of after) {
    const known = before.find(({ id }) => id === member.id);
    if (known === undefined) changes.push({ type: 'added', member });
    else if (known.isLearner && !member.isLearner) changes.push({ type: 'promoted', member });
    else if (known.peerURLs.join() !== member.peerURLs.join()) {
      changes.push({ type: 'updated', member });
    }
  }
  return changes;
}
