/** Reads a backup or snapshot in chunks, and resumes at the same offset after a lost connection. */
import { BACKUP_POSITION, backoffMs } from '@conclave/base';
import { type Client, ClientError } from '@conclave/sdk';
import { isTransient } from '@conclave/sdk/transient';
import { InsightService, MaintenanceService } from '@conclave/wire';

export interface BackupChunk {
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** The size of the file. For a snapshot, this is an estimate. */
  readonly totalBytes: number;
}

/** The limit on consecutive attempts that return no data. */
const ATTEMPTS_MAX = 8;
const PAUSE_MS_MAX = 4_000;
const HEADER_BYTES = 64 * 1024;
/** The connection or member is unavailable, or too many downloads are running. */
const TRANSIENT_ERRORS: readonly ClientError['code'][] = [
  'unavailable',
  'timeout',
  'resource-exhausted',
];
/** A forwarded request fails with `failed-precondition` while its target member is disconnected. */
const TRANSIENT_FORWARDED_ERRORS: readonly ClientError['code'][] = [
  ...TRANSIENT_ERRORS,
  'failed-precondition',
];

type Pause = (ms: number) => Promise<void>;
const sleep: Pause = (ms) => new Promise((resolve) => void setTimeout(resolve, ms));

export async function* backupChunks(
  client: Pick<Client, 'request'>,
  file: { readonly memberID: bigint; readonly name: string },
  signal: AbortSignal,
  pause = sleep,
): AsyncGenerator<BackupChunk, void, undefined> {
  const retries = new RetryPolicy(TRANSIENT_FORWARDED_ERRORS, signal, pause);
  for (let offset = 0; ;) {
    try {
      const chunk = await client.request(
        InsightService.readBackup,
        { ...file, offset },
        { signal },
      );
      if (chunk.bytes.length === 0) return;
      offset += chunk.bytes.length;
      retries.reset();
      yield { bytes: chunk.bytes as BackupChunk['bytes'], totalBytes: chunk.totalBytes };
    } catch (error) {
      await retries.failed(error);
    }
  }
}

/**
 * Streams a new snapshot. The member retains an interrupted snapshot for one minute, after which
 * resuming fails.
 */
export async function* snapshotChunks(
  client: Pick<Client, 'requestStream'>,
  signal: AbortSignal,
  pause = sleep,
): AsyncGenerator<BackupChunk, void, undefined> {
  const retries = new RetryPolicy(TRANSIENT_ERRORS, signal, pause);
  const idParser = new SnapshotIdParser();
  for (let offset = 0; ;) {
    const metadata =
      offset === 0 ? undefined : new Map([[BACKUP_POSITION, `${idParser.id}:${offset}`]]);
    const options = { signal, metadata, timeoutMs: Number.POSITIVE_INFINITY };
    try {
      const responses = client.requestStream(MaintenanceService.snapshot, {}, options);
      for await (const { blob, remainingBytes } of responses) {
        if (blob.length === 0) continue;
        idParser.add(blob);
        offset += blob.length;
        retries.reset();
        yield { bytes: blob as BackupChunk['bytes'], totalBytes: offset + remainingBytes };
      }
      return;
    } catch (error) {
      if (offset > 0 && idParser.id === '') throw error;
      await retries.failed(error);
    }
  }
}

class RetryPolicy {
  readonly #transientCodes: readonly ClientError['code'][];
  readonly #signal: AbortSignal;
  readonly #pause: Pause;
  #failures = 0;

  constructor(transientCodes: readonly ClientError['code'][], signal: AbortSignal, pause: Pause) {
    this.#transientCodes = transientCodes;
    this.#signal = signal;
    this.#pause = pause;
  }

  reset(): void {
    this.#failures = 0;
  }

  /** Waits before the next attempt, or rejects with `error` if there should be none. */
  async failed(error: unknown): Promise<void> {
    if (
      this.#signal.aborted ||
      !isTransient(error, this.#transientCodes) ||
      ++this.#failures >= ATTEMPTS_MAX
    )
      throw error;
    await this.#pause(backoffMs(this.#failures, 100, PAUSE_MS_MAX));
  }
}

/** Extracts the snapshot's ID, which is needed to resume, from its first bytes. */
class SnapshotIdParser {
  id = '';
  #text = '';

  add(bytes: Uint8Array): void {
    if (this.id !== '' || this.#text.length >= HEADER_BYTES) return;
    this.#text += new TextDecoder('latin1').decode(bytes);
    this.id = /"id":"([0-9a-f]{1,16})"/.exec(this.#text)?.[1] ?? '';
  }
}
