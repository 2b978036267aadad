/**
 * `conclavectl diff --rev A [--rev B] [KEY]`: which keys came, changed and went between two revisions.
 *
 * Keys alone are read at both; values only of keys that changed. So a comparison costs the names, not the
 * data, and holds a page of each.
 */
import type { KeyValue } from '@conclave/wire';
import { changesBetween, kindOf } from '@conclave/diff-export';
import type { Colours } from '../colour.js';
import type { CommandFault } from '../command-fault.js';
import type { Environment } from '../connection.js';
import { Endpoints } from '../endpoints.js';
import { DIFF } from '../flag-table.js';
import { suggestPrefix } from '../hints/prefix-hint.js';
import type { Output } from '../output.js';
import { workAhead } from './ahead.js';
import { changeJson, changeText } from './change-text.js';
import { keyAt, keysOf, newestRevision } from './key-pages.js';
import {
  type KeyRange,
  type OwnLine,
  readOwnLine,
  readRange,
  readRevision,
  usageFault,
} from './own-line.js';

export interface DiffCommand {
  readonly type: 'diff';
  readonly line: OwnLine;
  readonly range: KeyRange;
  readonly from: number;
  /** 0: the newest. */
  readonly to: number;
  readonly keysOnly: boolean;
}

/** Keys whose values are asked for at once. */
const TOGETHER = 16;

export function readDiff(
  args: readonly string[],
  environment: Environment,
): DiffCommand | CommandFault {
  const line = readOwnLine(args, environment, DIFF);
  if (typeof line === 'string') return usageFault(line);
  const range = readRange(line.flags);
  if (typeof range === 'string') return usageFault(range);
  const [first, second, ...more] = line.flags.all('rev');
  if (first === undefined) return usageFault('diff requires --rev, the revision to compare from');
  if (more.length > 0) return usageFault('--rev can be given at most twice');
  const from = readRevision(first);
  if (typeof from === 'string') return usageFault(from);
  const to = second === undefined ? 0 : readRevision(second);
  if (typeof to === 'string') return usageFault(to);
  return { type: 'diff', line, range, from, to, keysOnly: line.flags.bool('keys-only') };
}

export async function runDiff(
  { line, range, from, keysOnly, ...command }: DiffCommand,
  { out, err }: { readonly out: Output; readonly err: Output },
  colours: Colours,
): Promise<void> {
  const endpoints = new Endpoints(line.connection);
  const counts = { added: 0, changed: 0, deleted: 0 };
  try {
    const to = command.to === 0 ? await newestRevision(endpoints) : command.to;
    const keys = (revision: number): AsyncIterable<KeyValue> =>
      keysOf(endpoints, range, { revision, keysOnly: true });
    const withValue = async (kv: KeyValue | null, revision: number): Promise<KeyValue | null> =>
      kv === null || keysOnly ? kv : keyAt(endpoints, kv.key, revision);
    const changes = workAhead(changesBetween(keys(from), keys(to)), TOGETHER, async (change) => {
      const { before, after } = change;
      const [old, now] = await Promise.all([withValue(before, from), withValue(after, to)]);
      return { before: old, after: now };
    });
    for await (const change of changes) {
      counts[kindOf(change)]++;
      if (line.isJson) out.line(changeJson(change, keysOnly));
      else out.line(changeText(change, keysOnly, colours));
      if (out.gone) return;
    }
    out.flush();
    const { added, changed, deleted } = counts;
    err.line(`revision ${from} to ${to}: ${added} added, ${changed} changed, ${deleted} deleted`);
    err.flush();
    if (added + changed + deleted === 0) await suggestPrefix(endpoints, range, err);
  } finally {
    endpoints.close();
  }
}
