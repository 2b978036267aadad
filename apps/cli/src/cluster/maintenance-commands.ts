/** `alarm`, `compaction`, `downgrade` and `move-leader`. */
import { decodeUtf8 } from '@conclave/base';
import {
  AlarmAction,
  AlarmResponse,
  DowngradeAction,
  KvService,
  MaintenanceService,
  MoveLeaderResponse,
} from '@conclave/wire';
import { EXIT_ERROR, ExitFault, TypedFault } from '../subcommand/errors.js';
import type { Run } from '../commands/command.js';
import { COMPACTION } from '../flags/flag-table.js';
import { parseGoInt } from '../flags/go-int.js';
import { type Line, etcdctlCommand, rpcCommand } from '../subcommand/etcdctl-command.js';
import { readMemberId } from './member-id.js';

function noWords({ words }: Line, command: string): void {
  if (words.length > 0) throw new TypedFault(`${command} command accepts no arguments`);
}

export const alarmListVerb = rpcCommand(MaintenanceService.alarm, [], (line) => {
  noWords(line, 'alarm list');
  return [{ action: AlarmAction.GET }];
});

/** Disarms each active alarm, and prints the ones that were disarmed. */
export const alarmDisarmVerb = etcdctlCommand({
  flags: [],
  answer: AlarmResponse,
  read: (line) => noWords(line, 'alarm disarm'),
  run: async (_asked, { endpoints, printer }) => {
    const { alarm } = MaintenanceService;
    const raised = await endpoints.ask(alarm, { action: AlarmAction.GET });
    const disarmed: AlarmResponse = AlarmResponse.create();
    for (const one of raised.alarms) {
      const action = AlarmAction.DEACTIVATE;
      const answer = await endpoints.ask(alarm, {
        action,
        memberID: one.memberID,
        alarm: one.alarm,
      });
      disarmed.alarms.push(...answer.alarms);
    }
    printer.show(AlarmResponse, disarmed);
  },
});

export const compactionVerb = etcdctlCommand({
  flags: COMPACTION,
  answer: null,
  read: ({ words, flags }) => {
    const [word, ...more] = words;
    if (word === undefined || more.length > 0) {
      throw new TypedFault('compaction command needs 1 argument');
    }
    const revision = parseGoInt(decodeUtf8(word), 10);
    if (typeof revision === 'string') throw new ExitFault(revision, EXIT_ERROR);
    return { revision: Number(revision), physical: flags.bool('physical') };
  },
  // etcdctl prints the same text in every output format.
  run: async (request, { endpoints, out }) => {
    await endpoints.ask(KvService.compact, request);
    out.print(`compacted revision ${request.revision}`);
  },
});

function downgrade(action: 'validate' | 'enable'): Run {
  return rpcCommand(MaintenanceService.downgrade, [], ({ words }) => {
    const [version, ...more] = words.map((word) => decodeUtf8(word));
    if (version === undefined) throw new TypedFault('TARGET_VERSION not provided');
    if (more.length > 0) throw new TypedFault('too many arguments');
    if (version === '') throw new TypedFault('target version not provided');
    const code = action === 'validate' ? DowngradeAction.VALIDATE : DowngradeAction.ENABLE;
    return [{ action: code, version }, { action }];
  });
}

export const downgradeValidateVerb = downgrade('validate');
export const downgradeEnableVerb = downgrade('enable');

export const downgradeCancelVerb = rpcCommand(MaintenanceService.downgrade, [], () => [
  { action: DowngradeAction.CANCEL },
  { action: 'cancel' },
]);

/** Only the leader can transfer leadership, so it must be among the endpoints. */
export const moveLeaderVerb = etcdctlCommand({
  flags: [],
  answer: MoveLeaderResponse,
  read: ({ words }) => {
    const [word, ...more] = words.map((one) => decodeUtf8(one));
    if (word === undefined || more.length > 0) {
      throw new TypedFault('move-leader command needs 1 argument');
    }
    return readMemberId(word, (reason) => reason);
  },
  run: async (targetID, { endpoints, printer }) => {
    for (const url of endpoints.urls) {
      const status = await endpoints.askAt(url, MaintenanceService.status, {}).catch(() => null);
      const leader = status?.header?.memberId;
      if (leader === undefined || status?.leader !== leader) continue;
      const answer = await endpoints.askAt(url, MaintenanceService.moveLeader, { targetID });
      return printer.show(MoveLeaderResponse, answer, { leader, id: targetID });
    }
    throw new TypedFault(`no leader endpoint given at [${endpoints.urls.join(' ')}]`);
  },
});
