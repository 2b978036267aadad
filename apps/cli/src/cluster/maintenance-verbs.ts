/** `alarm`, `compaction`, `downgrade` and `move-leader`. */
import { decodeUtf8 } from '@conclave/base';
import {
  AlarmAction,
  AlarmResponse,
  DowngradeAction,
  DowngradeResponse,
  KvService,
  MaintenanceService,
  MoveLeaderResponse,
} from '@conclave/wire';
import { ExitFault, TypedFault } from '../command-fault.js';
import { COMPACTION } from '../flag-table.js';
import { parseGoInt } from '../go-int.js';
import type { Line, Verb } from '../verb.js';
import { readMemberId } from './member-id.js';
import { askAndShow } from './shown.js';

const EXIT_TROUBLE = 1;

function noWords({ words }: Line, command: string): void {
  if (words.length > 0) throw new TypedFault(`${command} command accepts no arguments`);
}

export const alarmListVerb: Verb<void> = {
  flags: [],
  answer: AlarmResponse,
  read: (line) => noWords(line, 'alarm list'),
  run: async (_asked, place) => {
    await askAndShow(place, MaintenanceService.alarm, { action: AlarmAction.GET });
  },
};

/** All there are, one by one; what was disarmed is shown. */
export const alarmDisarmVerb: Verb<void> = {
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
};

export const compactionVerb: Verb<{ readonly revision: number; readonly physical: boolean }> = {
  flags: COMPACTION,
  answer: null,
  read: ({ words, flags }) => {
    const [word, ...more] = words;
    if (word === undefined || more.length > 0) {
      throw new TypedFault('compaction command needs 1 argument');
    }
    const revision = parseGoInt(decodeUtf8(word), 10);
    if (typeof revision === 'string') throw new ExitFault(revision, EXIT_TROUBLE);
    return { revision: Number(revision), physical: flags.bool('physical') };
  },
  // In every form the same words.
  run: async (request, { endpoints, out }) => {
    await endpoints.ask(KvService.compact, request);
    out.line(`compacted revision ${request.revision}`);
    out.flush();
  },
};

function downgrade(action: 'validate' | 'enable'): Verb<string> {
  return {
    flags: [],
    answer: DowngradeResponse,
    read: ({ words }) => {
      const [version, ...more] = words.map((word) => decodeUtf8(word));
      if (version === undefined) throw new TypedFault('TARGET_VERSION not provided');
      if (more.length > 0) throw new TypedFault('too many arguments');
      if (version === '') throw new TypedFault('target version not provided');
      return version;
    },
    run: async (version, place) => {
      const code = action === 'validate' ? DowngradeAction.VALIDATE : DowngradeAction.ENABLE;
      const request = { action: code, version };
      await askAndShow(place, MaintenanceService.downgrade, request, { action });
    },
  };
}

export const downgradeValidateVerb = downgrade('validate');
export const downgradeEnableVerb = downgrade('enable');

export const downgradeCancelVerb: Verb<void> = {
  flags: [],
  answer: DowngradeResponse,
  read: () => undefined,
  run: async (_asked, place) => {
    const request = { action: DowngradeAction.CANCEL };
    await askAndShow(place, MaintenanceService.downgrade, request, { action: 'cancel' });
  },
};

/** Only the leader can hand over, so it is looked for among the endpoints given. */
export const moveLeaderVerb: Verb<bigint> = {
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
};
