/** Parses the `errors` field of Maintenance.Status, which a member returns even without a quorum. */
import { EtcdError, type AlarmMember, AlarmType } from '@conclave/wire';
import type { MemberFacts } from './facts.js';

/** etcd omits a member ID of zero. */
const ALARM = /^(?:memberID:\s*(\d+)\s+)?alarm:\s*(\w+)/;
const MIGRATION = /^conclave: .*migrat/;
const DISK_STALLED = 'conclave: the disk has stalled';
const ALARM_TYPES = new Map([
  ['NOSPACE', AlarmType.NOSPACE],
  ['CORRUPT', AlarmType.CORRUPT],
]);

export interface StatusErrors {
  readonly alarms: readonly AlarmMember[];
  /** The member belongs to the target cluster of a live migration. */
  readonly isMigrating: boolean;
  readonly isDiskStalled: boolean;
  /** Errors that no other check covers, such as those of a newer release. */
  readonly unrecognized: readonly string[];
}

export function parseStatusErrors({ status }: MemberFacts): StatusErrors {
  const alarms: AlarmMember[] = [];
  const unrecognized: string[] = [];
  let isMigrating = false;
  let isDiskStalled = false;
  for (const error of status?.errors ?? []) {
    const [, id = '0', name = ''] = ALARM.exec(error) ?? [];
    const alarm = ALARM_TYPES.get(name);
    if (alarm !== undefined) alarms.push({ memberID: BigInt(id), alarm });
    else if (MIGRATION.test(error)) isMigrating = true;
    else if (error === DISK_STALLED) isDiskStalled = true;
    else if (error !== EtcdError.NO_LEADER) unrecognized.push(error);
  }
  return { alarms, isMigrating, isDiskStalled, unrecognized };
}

/** Returns the member that has applied the most entries. A lagging member may report outdated errors. */
export function mostCurrent(members: readonly MemberFacts[]): MemberFacts | undefined {
  const applied = ({ status }: MemberFacts): number => status?.raftAppliedIndex ?? -1;
  return members.toSorted((a, b) => applied(b) - applied(a))[0];
}
