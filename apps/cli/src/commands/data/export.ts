/**
 * `conclavectl export [KEY] [--prefix] [--rev N]`: prints keys and values at one revision as JSON
 * Lines.
 */
import { formatCount } from '@conclave/base';
import { entryLine, exportHeaderLine } from '@conclave/diff-export';
import { ALL_KEYS, type KeyRange } from '../../shared/subcommand/key-selection.js';
import {
  type NativeContext,
  nativeCommand,
  readKeyRange,
  readRevision,
} from '../../shared/subcommand/native-command.js';
import { ProgressBar } from '../../shared/terminal/progress-bar.js';
import { EXPORT } from './flags.js';
import { keyPages, suggestPrefix } from './key-pages.js';

export const exportCommand = nativeCommand(EXPORT, exportKeys, {
  formats: ['simple', 'json', 'yaml'],
});

async function exportKeys(context: NativeContext): Promise<void> {
  const { flags, endpoints, format, out, err } = context;
  const range = readKeyRange(flags);
  const revision = readRevision(flags.given('rev'));
  if (format === 'yaml') {
    const { exportDeclaration } = await import('../apply/export-declaration.js');
    return exportDeclaration(context, range, revision);
  }
  const isWatched = process.stderr.isTTY && !process.stdout.isTTY;
  const bar = new ProgressBar('exporting', isWatched ? err : null, (keys) =>
    formatCount(keys, 'key'),
  );
  try {
    let all = -1;
    let done = 0;
    for await (const page of keyPages(endpoints, range, { revision, keysOnly: false })) {
      if (all < 0) {
        all = page.count;
        out.line(exportHeaderLine({ revision: page.revision, keys: all, prefix: prefixOf(range) }));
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
      err.print('Warning: no keys matched; the export is empty');
      await suggestPrefix(endpoints, range, err);
    }
  } finally {
    bar.end();
  }
}

/** Returns null for a single key. */
function prefixOf(range: KeyRange): Uint8Array | null {
  if (range === ALL_KEYS) return new Uint8Array(0);
  return range.rangeEnd.length === 0 ? null : range.key;
}
