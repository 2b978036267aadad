/** Exports all keys with a prefix, like `conclavectl export`. */
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { decodeStrictUtf8 } from '@conclave/base';
import { prefix } from '@conclave/sdk';
import { useQuery } from '../../query.js';
import { paramToKey } from '../../key-param.js';
import { Command } from '../../components/command.js';
import { Dialog } from '../../components/dialog.js';
import { downloadAs } from '../../components/download.js';
import { QueryView } from '../../components/query-view.js';
import { formatBytes, countOf, countText } from '../../format/units.js';
import { routeRevision } from '../../route.js';
import { requireClient } from '../../session.js';
import { notifySuccess } from '../action-notice.js';
import { exportKeys } from './export-keys.js';
import { type FolderDialogProps, describePrefix } from './folder-dialog.js';

/** Above this count, the dialog recommends the CLI, because the browser buffers the file. */
const MANY_KEYS = 100_000;

export function ExportKeys({ at, onClose }: FolderDialogProps): VNode {
  const start = paramToKey(at);
  const revision = routeRevision();
  const query = useQuery(
    async (client) => ({ count: await client.kv.count(prefix(start), { revision }) }),
    [at, revision],
  );
  const name = decodeStrictUtf8(start);
  const [progress, setProgress] = useState(0);
  const stop = useRef(new AbortController());
  useEffect(() => () => stop.current.abort(), []);
  const run = async (): Promise<void> => {
    const options = { prefix: start, revision };
    const onProgress = (keys: number, all: number): void => setProgress(keys / Math.max(1, all));
    const result = await exportKeys(requireClient(), options, onProgress, stop.current.signal);
    downloadAs(at, '.jsonl', result.file);
    notifySuccess(
      `Exported ${countOf(result.keys, 'key')} (${formatBytes(result.file.size)})`,
      `The file contains their values at revision ${countText(result.revision)}.`,
    );
  };
  return (
    <Dialog
      title="Export keys"
      isReady={(query.value?.count ?? 0) > 0}
      action={{ name: 'Export', run }}
      onClose={onClose}
    >
      <QueryView query={query}>
        {({ count }) => (
          <p>
            {count === 0 ? 'There are no keys' : `This exports ${countOf(count, 'key')}`}{' '}
            {describePrefix(at)}
            {revision > 0 && ` at revision ${countText(revision)}`}. The file is in JSON Lines
            format, with one key per line. You can import it in the console or with{' '}
            <code>conclavectl import</code>.
          </p>
        )}
      </QueryView>
      {progress > 0 && <progress value={progress} aria-label="Export progress" />}
      {(query.value?.count ?? 0) > MANY_KEYS && name !== null && (
        <>
          <p class="muted">For an export of this size, use the command line:</p>
          <Command>{`conclavectl export ${shellQuote(name)} --prefix > keys.jsonl`}</Command>
        </>
      )}
    </Dialog>
  );
}

function shellQuote(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}
