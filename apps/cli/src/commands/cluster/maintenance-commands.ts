/** `alarm`, `compaction` and `downgrade`. */
import { decodeUtf8 } from '@conclave/base';
import {
  AlarmAction,
  AlarmResponse,
  DowngradeAction,
  KvService,
  MaintenanceService,
} from '@conclave/wire';
import type { CommandRunner } from '../../shared/command.js';
import { parseGoInt } from '../../shared/flags/parse-flags.js';
import { ArgumentError, EXIT_ERROR, ExitError } from '../../shared/subcommand/errors.js';
import {
  type CommandArguments,
  etcdctlCommand,
  onlyWord,
  rpcCommand,
} from '../../shared/subcommand/etcdctl-command.js';
import { COMPACTION } from './flags.js';

function noArguments({ words }: CommandArguments, command: string): void {
  if (words.length > 0) throw new ArgumentError(`${command} command accepts no arguments`);
}

export const alarmListCommand = rpcCommand(MaintenanceService.alarm, [], (line) => {
  noArguments(line, 'alarm list');
  return [{ action: AlarmAction.GET }];
});

/** Disarms each active alarm, and prints the ones that were disarmed. */
export const alarmDisarmCommand = etcdctlCommand({
  responseType: AlarmResponse,
  read: (line) => noArguments(line, 'alarm disarm'),
  run: async (_options, { endpoints, printer }) => {
    const { alarm } = MaintenanceService;
    const raised = await endpoints.request(alarm, { action: AlarmAction.GET });
    const disarmed: AlarmResponse = AlarmResponse.create();
    for (const one of raised.alarms) {
      const response = await endpoints.request(alarm, { ...one, action: AlarmAction.DEACTIVATE });
      disarmed.alarms.push(...response.alarms);
    }
    printer.show(AlarmResponse, disarmed);
  },
});

export const compactionCommand = etcdctlCommand({
  flags: COMPACTION,

  read: ({ words, flags }) => {
    const revision = parseGoInt(onlyWord(words, 'compaction command needs 1 argument'), 10);
    if (typeof revision === 'string') throw new ExitError(revision, EXIT_ERROR);
    return { revision: Number(revision), physical: flags.bool('physical') };
  },
  // etcdctl prints the same text in every output format.
  run: async (request, { endpoints, out }) => {
    await endpoints.request(KvService.compact, request);
    out.print(`compacted revision ${request.revision}`);
  },
});

function downgrade(action: 'validate' | 'enable'): CommandRunner {
  return rpcCommand(MaintenanceService.downgrade, [], ({ words }) => {
    const [version, ...more] = words.map((word) => decodeUtf8(word));
    if (version === undefined) throw new ArgumentError('TARGET_VERSION not provided');
    if (more.length > 0) throw new ArgumentError('too many arguments');
    if (version === '') throw new ArgumentError('target version not provided');
    const code = action === 'validate' ? DowngradeAction.VALIDATE : DowngradeAction.ENABLE;
    return [{ action: code, version }, { action }];
  });
}

export const downgradeValidateCommand = downgrade('validate');
export const downgradeEnableCommand = downgrade('enable');

export const downgradeCancelCommand = rpcCommand(MaintenanceService.downgrade, [], () => [
  { action: DowngradeAction.CANCEL },
  { action: 'cancel' },
]);
