/**
 * A backup as it comes, in pieces. A connection that breaks is made again, and the rest is asked for
 * from where the last piece ended.
 */
import { BACKUP_POSITION } from '@conclave/base';
import { type Client, ClientError } from '@conclave/sdk';
import { InsightService, MaintenanceService } from '@conclave/wire';

export interface Piece {
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** Of the whole file; an estimate while a snapshot is being made. */
  readonly totalBytes: number;
}

/** Tries in a row that brought nothing. */
const FRUITLESS_MAX = 8;
const PAUSE_MS_MAX = 4_000;
const HEAD_BYTES = 64 * 1024;
/** What passes by itself: the link, the member, or others who read as well. */
const PASSING: readonly ClientError['code'][] = ['unavailable', 'timeout', 'resource-exhausted'];
/** A member that is asked through another is away. */
const PASSING_THERE: readonly ClientError['code'][] = [...PASSING, 'failed-precondition'];

type Pause = (ms: number) => Promise<void>;
const sleep: Pause = (ms) => new Promise((resolve) => void setTimeout(resolve, ms));

export async function* backupPieces(
  client: Pick<Client, 'request'>,
  file: { readonly memberID: bigint; readonly name: string },
  signal: AbortSignal,
  pause = sleep,
): AsyncGenerator<Piece, void, undefined> {
  const tries = new Tries(PASSING_THERE, signal, pause);
  for (let offset = 0; ;) {
    try {
      const piece = await client.request(
        InsightService.readBackup,
        { ...file, offset },
        { signal },
      );
      if (piece.bytes.length === 0) return;
      offset += piece.bytes.length;
      tries.fruitful();
      yield { bytes: piece.bytes as Piece['bytes'], totalBytes: piece.totalBytes };
    } catch (error) {
      await tries.failed(error);
    }
  }
}

/** Of this moment. Who keeps a snapshot gives the rest of it for a minute; after that this fails. */
export async function* snapshotPieces(
  client: Pick<Client, 'requestStream'>,
  signal: AbortSignal,
  pause = sleep,
): AsyncGenerator<Piece, void, undefined> {
  const tries = new Tries(PASSING, signal, pause);
  const head = new Head();
  for (let offset = 0; ;) {
    const metadata =
      offset === 0 ? undefined : new Map([[BACKUP_POSITION, `${head.id}:${offset}`]]);
    const options = { signal, metadata, timeoutMs: Number.POSITIVE_INFINITY };
    try {
      const answers = client.requestStream(MaintenanceService.snapshot, {}, options);
      for await (const { blob, remainingBytes } of answers) {
        if (blob.length === 0) continue;
        head.add(blob);
        offset += blob.length;
        tries.fruitful();
        yield { bytes: blob as Piece['bytes'], totalBytes: offset + remainingBytes };
      }
      return;
    } catch (error) {
      if (offset > 0 && head.id === '') throw error;
      await tries.failed(error);
    }
  }
}

class Tries {
  readonly #passing: readonly ClientError['code'][];
  readonly #signal: AbortSignal;
  readonly #pause: Pause;
  #fruitless = 0;

  constructor(passing: readonly ClientError['code'][], signal: AbortSignal, pause: Pause) {
    this.#passing = passing;
    this.#signal = signal;
    this.#pause = pause;
  }

  fruitful(): void {
    this.#fruitless = 0;
  }

  /** Rejects with the error if it is no use to try again. */
  async failed(error: unknown): Promise<void> {
    const isPassing = error instanceof ClientError && this.#passing.includes(error.code);
    if (this.#signal.aborted || !isPassing || ++this.#fruitless >= FRUITLESS_MAX) throw error;
    await this.#pause(Math.min(PAUSE_MS_MAX, 100 * 2 ** this.#fruitless));
  }
}

/** The beginning of a snapshot says its id, by which the rest is asked for. */
class Head {
  id = '';
  #text = '';

  add(bytes: Uint8Array): void {
    if (this.id !== '' || this.#text.length >= HEAD_BYTES) return;
    this.#text += new TextDecoder('latin1').decode(bytes);
    this.id = /"id":"([0-9a-f]{1,16})"/.exec(this.#text)?.[1] ?? '';
  }
}
