/** The snapshot download button and the status of the current download. */
import type { VNode } from 'preact';
import { Notice } from '../components/layout.js';
import { formatBytes } from '../format/units.js';
import { session } from '../session.js';
import { percentOf } from './backup-rows.js';
import { type Download, download, dismissDownload, startDownload } from './download.js';
import { snapshotChunks } from './backup-chunks.js';

/** Works without a backup directory. */
export function DownloadSnapshotButton(): VNode {
  const save = (): void => {
    const { value: now } = session;
    if (now.type !== 'open') return;
    const stamp = new Date().toISOString().slice(0, 19).replaceAll(/[-:]/g, '');
    void startDownload(`conclave-${stamp}Z.backup`, (signal) => snapshotChunks(now.client, signal));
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
