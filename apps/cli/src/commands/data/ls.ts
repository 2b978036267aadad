/** `conclavectl ls [PREFIX]`: prints the keys and folders on one level of a prefix, at one revision. */
import { concatBytes, encodeUtf8 } from '@conclave/base';
import { bytesFields, safeJson } from '@conclave/diff-export';
import { type LevelPage, type LevelRange, readLevel } from '@conclave/sdk/read-level';
import { KvService, type RangeResponse } from '@conclave/wire';
import { UsageError } from '../../shared/subcommand/errors.js';
import { ZERO } from '../../shared/subcommand/key-selection.js';
import { nativeCommand, readRevision } from '../../shared/subcommand/native-command.js';
import { LS } from './flags.js';
import { withRevisionErrors } from './key-pages.js';

const PAGE_ENTRIES = 1_000;
const NEWLINE = encodeUtf8('\n');

export const lsCommand = nativeCommand(LS, async ({ flags, endpoints, isJson, out }) => {
  const [word = '', more] = flags.words;
  if (more !== undefined) throw new UsageError(`unexpected argument: ${more}`);
  const [prefix, delimiter] = [encodeUtf8(word), encodeUtf8(flags.text('delimiter'))];
  if (delimiter.length === 0) throw new UsageError('--delimiter must not be empty');
  const read = (range: LevelRange): Promise<RangeResponse> =>
    withRevisionErrors(range.revision, () =>
      endpoints.request(KvService.range, { ...range, keysOnly: true }),
    );
  const level = { prefix, delimiter, limit: PAGE_ENTRIES };
  let revision = readRevision(flags.given('rev'));
  let key: Uint8Array | null = word === '' ? ZERO : prefix;
  while (key !== null && !out.gone) {
    const page: LevelPage = await readLevel({ ...level, key, revision }, read);
    for (const { name, kv } of page.entries) {
      if (isJson) out.line(safeJson({ ...bytesFields('key', name), folder: kv === null }));
      else out.bytes(concatBytes([name, NEWLINE]));
    }
    out.flush();
    ({ revision, next: key } = page);
  }
});
