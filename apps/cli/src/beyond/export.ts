/** `conclavectl export [KEY] [--prefix] [--rev N]`: keys and values at one revision, as lines of JSON. */
import { countText } from '@conclave/base';
import { entryLine, headLine } from '@conclave/diff-export';
import type { CommandFault } from '../command-fault.js';
import type { Environment } from '../connection.js';
import { Endpoints } from '../endpoints.js';
import { EXPORT } from '../flag-table.js';
import { suggestPrefix } from '../hints/prefix-hint.js';
import type { Output } from '../output.js';
import { ProgressBar } from '../snapshot/progress-bar.js';
import { keyPages } from './key-pages.js';
import {
  ALL_KEYS,
  type KeyRange,
  type OwnLine,
  readOwnLine,
  readRange,
  readRevision,
  usageFault,
} from './own-line.js';

export interface ExportCommand {
  readonly type: 'export';
  readonly line: OwnLine;
  readonly range: KeyRange;
  /** 0: the newest. */
  readonly revision: number;
}

export function readExport(
  args: readonly string[],
  environment: Environment,
): ExportCommand | CommandFault {
  const line = readOwnLine(args, environment, EXPORT);
  if (typeof line === 'string') return usageFault(line);
  const range = readRange(line.flags);
  if (typeof range === 'string') return usageFault(range);
  const rev = line.flags.given('rev');
  const revision = rev === undefined ? 0 : readRevision(rev);
  if (typeof revision === 'string') return usageFault(revision);
  return { type: 'export', line, range, revision };
}

export async function runExport(
  { line, range, revision }: ExportCommand,
  { out, err }: { readonly out: Output; readonly err: Output },
): Promise<void> {
  const endpoints = new Endpoints(line.connection);
  const isWatched = process.stderr.isTTY && !process.stdout.isTTY;
  const bar = new ProgressBar('exporting', isWatched ? err : null, (keys) =>
    countText(keys, 'key'),
  );
  try {
    let all = -1;
    let done = 0;
    for await (const page of keyPages(endpoints, range, { revision, keysOnly: false })) {
      if (all < 0) {
        all = page.count;
        out.line(headLine({ revision: page.revision, keys: all, prefix: prefixOf(range) }));
      }
      for (const kv of page.kvs) out.line(entryLine(kv));
      out.flush();
      if (out.gone) return;
      done += page.kvs.length;
      bar.show(done, all);
    }
    if (done !== all) throw new Error(`incomplete export: expected ${all} keys, received ${done}`);
    if (all === 0) {
      bar.end();
      err.line('Warning: no keys matched; the export is empty');
      err.flush();
      await suggestPrefix(endpoints, range, err);
    }
  } finally {
    bar.end();
    endpoints.close();
  }
}

/** Null: a single key. */
function prefixOf(range: KeyRange): Uint8Array | null {
  if (range === ALL_KEYS) return new Uint8Array(0);
  return range.rangeEnd.length === 0 ? null : range.key;
}
