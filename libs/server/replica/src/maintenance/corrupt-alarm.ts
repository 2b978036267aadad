/** The CORRUPT alarm, which blocks writes until an operator disarms it. */
import { AlarmAction, AlarmRequest, AlarmType, RequestField } from '@conclave/wire';
import { proposal } from '../proposals/member-proposal.js';
import type { ReplicaView } from '../types.js';

export type AlarmReplica = Pick<ReplicaView, 'machine' | 'memberId' | 'propose'>;

const TIMEOUT_MS = 10_000;

export function hasCorruptAlarm({ machine }: AlarmReplica, id: bigint): boolean {
  return machine.alarms.some(
    ({ alarm, memberId }) => alarm === AlarmType.CORRUPT && memberId === id,
  );
}

export function proposeCorruptAlarm(replica: AlarmReplica, id: bigint): void {
  const request = { action: AlarmAction.ACTIVATE, memberID: id, alarm: AlarmType.CORRUPT };
  const body = AlarmRequest.encode(request);
  replica.propose(proposal(RequestField.ALARM, body), TIMEOUT_MS, () => undefined);
}
