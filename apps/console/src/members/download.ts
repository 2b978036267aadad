/**
 * Downloads a file in chunks and saves it when it is complete. One download runs at a time, and it
 * continues across page navigation.
 */
import { type ReadonlySignal, signal } from '@preact/signals';
import type { ClientError } from '@conclave/sdk';
import { toClientError } from '../query.js';
import { saveFile } from '../components/download.js';
import type { BackupChunk } from './backup-chunks.js';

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

export async function startDownload(
  name: string,
  chunks: (signal: AbortSignal) => AsyncIterable<BackupChunk>,
): Promise<void> {
  if (current.value?.state === 'downloading') return;
  const end = new AbortController();
  const cancel = (): void => end.abort();
  const initial: Download = {
    ...{ name, doneBytes: 0, totalBytes: 0, cancel },
    ...{ state: 'downloading', failure: null },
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
