/** `hashkv FILE`, and `migrate --target-version`, with the words, outputs and exit codes of etcdutl. */
import * as fs from 'node:fs';
import { openDatabase } from '@conclave/migration';
import { type Progress, readBackupFile } from '@conclave/storage';
import { EXIT_FORMAT, ExitFault, TypedFault } from '../command-fault.js';
import { askCluster } from '../commands/ask-cluster.js';
import type { Run } from '../commands/command.js';
import { type FileHash, fileHash } from '../etcd/hash-kv.js';
import { FILE_HASH, MIGRATE_STORAGE, WRITE_OUT } from '../flag-table.js';
import { type Form, isForm } from '../print/printer.js';
import { tableLines } from '../print/table.js';
import { ProgressBar } from '../snapshot/progress-bar.js';
import { isDatabase } from '../snapshot/restore.js';
import { numberOf, readVerbFlags } from '../verb-flags.js';
import { migrateStorage, readTarget } from './data-verbs.js';

const EXIT_TROUBLE = 1;

export const runFileHash: Run = (call) =>
  askCluster({ type: 'hashkv' }, call, async () => {
    const flags = readVerbFlags(call.args.slice(1), [...FILE_HASH, ...WRITE_OUT]);
    const [file, ...more] = flags.words;
    if (file === undefined || more.length > 0) {
      const count = flags.words.length;
      throw new ExitFault(`accepts 1 arg(s), received ${count}`, EXIT_TROUBLE);
    }
    const form = flags.text('write-out');
    if (!isForm(form)) throw new ExitFault('unsupported output format', EXIT_FORMAT);
    if (form === 'protobuf') {
      throw new ExitFault('protobuf not supported as output format', EXIT_FORMAT);
    }
    const bar = new ProgressBar('reading', process.stderr.isTTY ? call.err : null);
    const show = (bytes: number, of: number): void => bar.show(bytes, of);
    const hash = await hashOf(file, numberOf(flags, 'rev'), show).finally(() => bar.end());
    for (const line of hashLines(hash, form)) call.out.line(line);
    call.out.flush();
  });

async function hashOf(file: string, revision: number, onProgress: Progress): Promise<FileHash> {
  if (!fs.existsSync(file)) throw new Error(`stat ${file}: no such file or directory`);
  if (!isDatabase(file)) {
    const { head, end } = await readBackupFile(file);
    if (revision !== 0 && revision !== head.revision) {
      throw new Error(
        `${file} uses an older backup format that has a hash only for revision ${head.revision}; omit --rev`,
      );
    }
    const { compactRevision } = head;
    return { hash: end.hash ?? 0, hashRevision: head.revision, compactRevision };
  }
  const database = openDatabase(file);
  try {
    return await fileHash(database, revision, onProgress);
  } finally {
    database.close();
  }
}

function hashLines(found: FileHash, form: Form): readonly string[] {
  const { hash, hashRevision, compactRevision } = found;
  const cells = [hash, hashRevision, compactRevision].map(String);
  switch (form) {
    case 'json':
      return [JSON.stringify({ hash, hashRevision, compactRevision })];
    case 'fields':
      return [
        `"Hash" : ${hash}`,
        `"Hash revision" : ${hashRevision}`,
        `"Compact revision" : ${compactRevision}`,
      ];
    case 'table':
      return tableLines(['HASH', 'HASH REVISION', 'COMPACT REVISION'], [cells]);
    default:
      return [cells.join(', ')];
  }
}

/** `migrate` with `--target-version`: the storage of an etcd made that of another release. */
export const runStorageMigration: Run = (call) =>
  askCluster({ type: 'migrate' }, call, async () => {
    const flags = readVerbFlags(call.args.slice(1), MIGRATE_STORAGE);
    const missing = (['data-dir', 'target-version'] as const).filter((name) => !flags.isSet(name));
    if (missing.length > 0) {
      const names = missing.map((name) => JSON.stringify(name)).join(', ');
      throw new ExitFault(`required flag(s) ${names} not set`, EXIT_TROUBLE);
    }
    const dataDir = flags.text('data-dir');
    if (dataDir === '') throw new TypedFault('--data-dir must not be empty');
    const minor = readTarget(flags.text('target-version'));
    await migrateStorage({ dataDir, minor, force: flags.bool('force') }, call.err);
  });
