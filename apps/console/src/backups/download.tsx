/** Downloads backups and snapshots, and shows the status of the current download. */
import type { ClientError } from '@conclave/sdk';
import { type ReadonlySignal, signal } from '@preact/signals';
import type { VNode } from 'preact';
import { saveFile } from '../components/download.js';
import { Notice } from '../components/layout.js';
import { formatBytes } from '../format/units.js';
import { toClientError } from '../query.js';
import { onSessionChange, requireClient } from '../login-session.js';
import { type BackupChunk, snapshotChunks } from './backup-chunks.js';
import { percentOf } from './backup-rows.js';

// Downloads a file in chunks and saves it when it is complete. One download runs at a time, and it
// continues across page navigation.

export interface Download {
  readonly name: string;
  readonly doneBytes: number;
  /** 0 if not known yet. */
  readonly totalBytes: number;
  readonly state: 'downloading' | 'saved' | 'failed';
  readonly failure: ClientError | null;
  cancel(): void;
}

const current = signal<Download | null>(null);
export const download: ReadonlySignal<Download | null> = current;

export function dismissDownload(): void {
  current.value?.cancel();
  current.value = null;
}

onSessionChange(dismissDownload);

export async function startDownload(
  name: string,
  chunks: (signal: AbortSignal) => AsyncIterable<BackupChunk>,
): Promise<void> {
  if (current.value?.state === 'downloading') return;
  const end = new AbortController();
  const cancel = (): void => end.abort();
  const initial: Download = {
    name,
    doneBytes: 0,
    totalBytes: 0,
    cancel,
    state: 'downloading',
    failure: null,
  };
  const show = (changes: Partial<Download>): void => {
    if (!end.signal.aborted) current.value = { ...(current.value ?? initial), ...changes };
  };
  current.value = initial;
  // The browser stores blobs outside the page's heap, and on disk if they are large.
  const parts: Blob[] = [];
  let doneBytes = 0;
  try {
    for await (const { bytes, totalBytes } of chunks(end.signal)) {
      parts.push(new Blob([bytes]));
      doneBytes += bytes.length;
      show({ doneBytes, totalBytes });
    }
    if (end.signal.aborted) return;
    saveFile(name, new Blob(parts, { type: 'application/octet-stream' }));
    show({ state: 'saved', totalBytes: doneBytes });
  } catch (error) {
    if (!end.signal.aborted) show({ state: 'failed', failure: toClientError(error) });
  }
}

/** Works without a backup directory. */
export function DownloadSnapshotButton(): VNode {
  const save = (): void => {
    const stamp = new Date().toISOString().slice(0, 19).replaceAll(/[-:]/g, '');
    void startDownload(`conclave-${stamp}Z.backup`, (signal) =>
      snapshotChunks(requireClient(), signal),
    );
  };
  return (
    <button disabled={download.value?.state === 'downloading'} onClick={save}>
      Download snapshot
    </button>
  );
}

export function DownloadStatus(): VNode | null {
  const { value: now } = download;
  if (now === null) return null;
  const close = (
    <button onClick={dismissDownload}>{now.state === 'downloading' ? 'Cancel' : 'OK'}</button>
  );
  const size = `${formatBytes(now.doneBytes)}${now.totalBytes > now.doneBytes ? ` of ${formatBytes(now.totalBytes)}` : ''}`;
  switch (now.state) {
    case 'failed':
      return (
        <Notice tone="bad" title={`Failed to download ${now.name}`} action={close}>
          {now.failure?.message}. Try again, or run <code>conclavectl snapshot save FILE</code>.
        </Notice>
      );
    case 'saved':
      return (
        <Notice tone="good" title={`Downloaded ${now.name}`} action={close}>
          {size}. To verify the file, run <code>conclavectl snapshot status {now.name}</code>
        </Notice>
      );
    case 'downloading':
      return (
        <Notice tone="quiet" title={`Downloading ${now.name}`} action={close}>
          <div class="row">
            <Progress label="Download progress" {...now} /> {size}
          </div>
        </Notice>
      );
  }
}

type ProgressProps = Pick<Download, 'doneBytes' | 'totalBytes'> & { readonly label: string };

export function Progress({ label, doneBytes, totalBytes }: ProgressProps): VNode {
  const percent = percentOf(doneBytes, totalBytes);
  return <progress max={100} value={percent ?? undefined} aria-label={label} />;
}
