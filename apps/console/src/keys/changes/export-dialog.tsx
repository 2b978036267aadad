/** Makes a file of all keys below a prefix, as `conclavectl export` does. */
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { textOf } from '@conclave/base';
import { prefix } from '@conclave/sdk';
import { useAsked } from '../../asked.js';
import { paramToKey } from '../../key-text.js';
import { Command } from '../../parts/command.js';
import { Dialog } from '../../parts/dialog.js';
import { download } from '../../parts/download.js';
import { Shown } from '../../parts/failure.js';
import { bytesText, countOf, countText } from '../../parts/units.js';
import { revisionOfPlace } from '../../place.js';
import { openClient } from '../../session.js';
import { say } from '../said.js';
import { exportKeys } from './export-keys.js';
import { type FolderDialogProps, placeWords } from './folder-dialog.js';

/** A browser makes the file in its memory. */
const MANY_KEYS = 100_000;

export function ExportKeys({ at, onClose }: FolderDialogProps): VNode {
  const start = paramToKey(at);
  const revision = revisionOfPlace();
  const asked = useAsked(
    async (client) => ({ count: await client.kv.count(prefix(start), { revision }) }),
    [at, revision],
  );
  const name = textOf(start);
  const [part, setPart] = useState(0);
  const stop = useRef(new AbortController());
  useEffect(() => () => stop.current.abort(), []);
  const run = async (): Promise<void> => {
    const options = { prefix: start, revision };
    const tell = (keys: number, all: number): void => setPart(keys / Math.max(1, all));
    const made = await exportKeys(openClient(), options, tell, stop.current.signal);
    download(at, '.jsonl', made.file);
    say(
      `Exported ${countOf(made.keys, 'key')} (${bytesText(made.file.size)})`,
      `The file contains their values at revision ${countText(made.revision)}.`,
    );
  };
  return (
    <Dialog
      title="Export keys"
      isReady={(asked.value?.count ?? 0) > 0}
      action={{ name: 'Export', run }}
      onClose={onClose}
    >
      <Shown of={asked}>
        {({ count }) => (
          <p>
            {count === 0 ? 'There are no keys' : `This exports ${countOf(count, 'key')}`}{' '}
            {placeWords(at)}
            {revision > 0 && ` at revision ${countText(revision)}`}. The file is in JSON Lines
            format, with one key per line. You can import it in the console or with{' '}
            <code>conclavectl import</code>.
          </p>
        )}
      </Shown>
      {part > 0 && <progress value={part} aria-label="Export progress" />}
      {(asked.value?.count ?? 0) > MANY_KEYS && name !== null && (
        <>
          <p class="muted">For an export of this size, use the command line:</p>
          <Command>{`conclavectl export ${quoted(name)} --prefix > keys.jsonl`}</Command>
        </>
      )}
    </Dialog>
  );
}

/** For a shell. */
function quoted(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}
