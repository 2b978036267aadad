/**
 * What changes in the cluster, told in the log with etcd's words: who is a member, which version it speaks,
 * which alarms are raised. Alert rules look for these lines.
 *
 * It compares what the state machine holds with what it held at the last beat, so nothing of this is in
 * the way of apply. What a member starts with is no change.
 */
import { type Probe, hexId } from '@conclave/base';
import type { Alarm, MemberRecord, StateMachine } from '@conclave/statemachine';

/** Of AlarmType numbers. */
export const ALARM_NAMES: Readonly<Record<number, 'NOSPACE' | 'CORRUPT'>> = {
  1: 'NOSPACE',
  2: 'CORRUPT',
};

type Watched = Pick<StateMachine, 'members' | 'alarms' | 'clusterVersion'>;

export interface ClusterLogOptions {
  readonly clusterId: bigint;
  readonly memberId: bigint;
}

export class ClusterLog {
  readonly #probe: Probe;
  readonly #machine: Watched;
  readonly #self: Readonly<Record<string, string>>;
  #members: readonly MemberRecord[];
  #alarms: readonly Alarm[];
  #version: string;

  constructor(probe: Probe, machine: Watched, { clusterId, memberId }: ClusterLogOptions) {
    this.#probe = probe;
    this.#machine = machine;
    this.#self = { 'cluster-id': hexId(clusterId), 'local-member-id': hexId(memberId) };
    this.#members = machine.members;
    this.#alarms = machine.alarms;
    this.#version = machine.clusterVersion;
  }

  /** At every beat; costs three comparisons while nothing changes. */
  beat(): void {
    const { members, alarms, clusterVersion } = this.#machine;
    if (members !== this.#members) this.#membersChanged(members);
    if (alarms !== this.#alarms) this.#alarmsChanged(alarms);
    if (clusterVersion !== this.#version) this.#versionChanged(clusterVersion);
  }

  #membersChanged(members: readonly MemberRecord[]): void {
    const before = new Map(this.#members.map((member) => [member.id, member]));
    this.#members = members;
    for (const member of members) {
      const known = before.get(member.id);
      before.delete(member.id);
      if (known === undefined) this.#info('added member', 'added-peer', member, 'peer-urls');
      else if (known.isLearner && !member.isLearner) {
        const id = { 'promoted-member-id': hexId(member.id) };
        this.#probe.log('info', 'promote member', { ...this.#self, ...id });
      } else if (known.peerURLs.join() !== member.peerURLs.join()) {
        this.#info('updated member', 'updated-remote-peer', member, 'urls');
      }
    }
    for (const member of before.values()) {
      this.#info('removed member', 'removed-remote-peer', member, 'urls');
    }
  }

  /** etcd's names of the fields: `added-peer-peer-urls`, but `removed-remote-peer-urls`. */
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
    for (const alarm of now) if (!holds(before, alarm)) this.#alarm('alarm raised', alarm);
    for (const alarm of before) if (!holds(now, alarm)) this.#alarm('alarm disarmed', alarm);
  }

  #alarm(message: string, { alarm, memberId }: Alarm): void {
    const name = ALARM_NAMES[alarm] ?? String(alarm);
    this.#probe.log('warn', message, { alarm: name, from: hexId(memberId) });
  }

  #versionChanged(version: string): void {
    const from = shown(this.#version);
    this.#version = version;
    if (from === '') {
      const fields = { ...this.#self, 'cluster-version': shown(version) };
      this.#probe.log('info', 'set initial cluster version', fields);
    } else {
      const fields = { ...this.#self, from, to: shown(version) };
      this.#probe.log('info', 'updated cluster version', fields);
    }
  }
}

function holds(alarms: readonly Alarm[], { alarm, memberId }: Alarm): boolean {
  return alarms.some((one) => one.alarm === alarm && one.memberId === memberId);
}

/** `3.6` of `3.6.0`. */
function shown(version: string): string {
  return version.split('.').slice(0, 2).join('.');
}
