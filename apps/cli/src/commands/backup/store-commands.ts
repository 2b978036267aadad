/** `conclavectl backup init|check|rekey`. Unlike the other `backup` commands, they write to the store. */
import {
  type CheckResult,
  checkStore,
  readBackupKey,
  rekey,
  runCheck,
  withStore,
  writeFirstStartMark,
} from '@conclave/backup/store';
import { formatCount, jsonText } from '@conclave/base';
import {
  ArchiveReader,
  type ArchiveSource,
  planRestoreTo,
  pointText,
  withArchive,
} from '@conclave/backup/restore';
import { EXIT_ERROR, UsageError } from '../../shared/subcommand/errors.js';
import { storeCommand } from './backup-commands.js';
import { asDirectoryOwner } from './directory-user.js';
import { BACKUP_CHECK, BACKUP_INIT, BACKUP_REKEY } from './flags.js';

export const backupInit = storeCommand(BACKUP_INIT, () => async ({ source, out, isJson }) => {
  const { url, signal } = source;
  const expiresMs = await asDirectoryOwner(url, () =>
    withStore(url, (store) => writeFirstStartMark(store, Date.now(), signal)),
  );
  const expires = new Date(expiresMs).toISOString();
  if (isJson) return out.line(jsonText({ url, expires }));
  out.line(`marked ${url} as new; members can create one empty cluster there until ${expires}`);
});

export const backupCheck = storeCommand(BACKUP_CHECK, (flags) => async (context) => {
  const { source, out, isJson } = context;
  const checks = flags.bool('read-only')
    ? []
    : await withStore(source.url, (store) => checkStore(store, source.signal));
  checks.push(await checkLatestPoint(source, flags.bool('read-only')));
  const isOk = checks.every(({ result }) => result !== 'failed');
  if (isJson) out.line(jsonText({ ok: isOk, checks }));
  else {
    for (const { name, result, detail } of checks) {
      out.line(`${result.padEnd(8)} ${name}${detail === '' ? '' : `: ${detail}`}`);
    }
  }
  return isOk ? 0 : EXIT_ERROR;
});

/** One process writes all parts of a full backup with one key, so its manifest stands for them. */
async function checkLatestPoint(source: ArchiveSource, isRequired: boolean): Promise<CheckResult> {
  let found: Partial<CheckResult> = {};
  const check = await runCheck('latest point', async () => {
    const reader = await ArchiveReader.open(source);
    reader.close();
    if (reader.timelines.length === 0 && !isRequired) {
      found = { result: 'skipped', detail: 'there is no backup at this URL yet' };
      return null;
    }
    return withArchive(source, async (archive) => {
      const { timeline, full, segments } = await planRestoreTo(archive, { type: 'latest' });
      const names = [full, ...segments].map(({ name }) => name);
      for await (const _ of archive.readAll(names, (bytes) => bytes));
      found = { detail: `${pointText(segments.at(-1) ?? full)} of timeline ${timeline.number}` };
      return archive.markerProblem?.message ?? null;
    });
  });
  return check.result === 'ok' ? { ...check, ...found } : check;
}

export const backupRekey = storeCommand(BACKUP_REKEY, (flags) => {
  const keyFile = flags.text('backup-key-file');
  if (keyFile === '') throw new UsageError('--backup-key-file is required');
  return async ({ source, out, isJson }) => {
    const key = readBackupKey(keyFile);
    await withArchive(source, () => Promise.resolve());
    const counts = await withStore(source.url, (store) => rekey(store, key, source.signal));
    if (isJson) return out.line(jsonText(counts));
    out.line(
      `encrypted ${formatCount(counts.rewritten)} of ${formatCount(counts.objects, 'object')} with the first key`,
    );
    out.line(
      counts.rewritten === 0
        ? 'no object needs another key'
        : 'run the command again to confirm that no member still encrypts with another key',
    );
  };
});
