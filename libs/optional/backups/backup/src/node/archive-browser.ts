/** Serves the console's requests for the continuous backup. A job outlasts a call, so callers poll. */
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { equalBytes } from '@conclave/base';
import type { ArchiveBrowserPort, BackupFilesDone } from '@conclave/insight';
import { ArchivePiece, ArchiveRangesResponse, type ReadArchiveRequest } from '@conclave/wire';
import { type ArchiveJobs, remove } from './archive-jobs.js';

/** A listing of a week can take over a thousand requests. */
const LISTING_MS = 60_000;
const EXTRACT_MS = 600_000;
const PIECE_BYTES = 1024 * 1024;

interface Extract extends Pick<ReadArchiveRequest, 'prefix' | 'revision'> {
  readonly file: string;
  state: 'running' | 'ready' | Error;
}

export class ArchiveBrowser implements ArchiveBrowserPort {
  readonly #jobs: ArchiveJobs;
  readonly #timelineId: () => string;
  #listing = ArchiveRangesResponse.create({});
  #nextListingMs = 0;
  #extract: Extract | null = null;
  #extracts = 0;

  constructor(jobs: ArchiveJobs, timelineId: () => string) {
    this.#jobs = jobs;
    this.#timelineId = timelineId;
  }

  ranges(): ArchiveRangesResponse {
    if (performance.now() < this.#nextListingMs) return this.#listing;
    this.#nextListingMs = Number.POSITIVE_INFINITY;
    const listedMs = Date.now();
    void this.#jobs
      .run('list', this.#timelineId())
      .then(
        ({ result }) => result,
        ({ message }: Error) => ({ ranges: [], problems: [message] }),
      )
      .then((result) => {
        this.#listing = ArchiveRangesResponse.create({ ...result, listedMs });
        this.#nextListingMs = performance.now() + LISTING_MS;
      });
    return this.#listing;
  }

  read(request: ReadArchiveRequest, done: BackupFilesDone<ArchivePiece>): void {
    const last = this.#extract;
    const isSame = last?.revision === request.revision && equalBytes(last.prefix, request.prefix);
    if (!isSame && last?.state === 'running') {
      return done({
        ok: false,
        code: 'busy',
        text: 'another prefix is being read from the backup',
      });
    }
    const { state, file } = isSame ? last : this.#startExtract(request);
    if (state === 'running') return done({ ok: true, value: ArchivePiece.create({}) });
    // The next request tries again.
    if (state !== 'ready') this.#extract = null;
    (state === 'ready' ? readPiece(file, request.offset) : Promise.reject(state)).then(
      (bytes) => done({ ok: true, value: ArchivePiece.create({ isReady: true, bytes }) }),
      ({ message }: Error) => done({ ok: false, code: 'failed', text: message }),
    );
  }

  #startExtract({ prefix: borrowed, revision }: ReadArchiveRequest): Extract {
    if (this.#extract !== null) void remove(this.#extract.file);
    const file = join(this.#jobs.directory, `keys-${++this.#extracts}`);
    const request = { prefix: Uint8Array.from(borrowed), revision, file };
    const extract: Extract = { ...request, state: 'running' };
    const expire = (): void => {
      if (this.#extract === extract) this.#extract = null;
      void remove(file);
    };
    this.#jobs.run('extract', { ...request, timelineId: this.#timelineId() }).then(
      () => {
        extract.state = 'ready';
        setTimeout(expire, EXTRACT_MS).unref();
      },
      (error: Error) => {
        extract.state = error;
        void remove(file);
      },
    );
    return (this.#extract = extract);
  }
}

async function readPiece(file: string, offset: number): Promise<Uint8Array> {
  const handle = await open(file);
  try {
    const buffer = Buffer.allocUnsafe(PIECE_BYTES);
    const { bytesRead } = await handle.read(buffer, 0, PIECE_BYTES, offset);
    return buffer.subarray(0, bytesRead);
  } finally {
    await handle.close();
  }
}
