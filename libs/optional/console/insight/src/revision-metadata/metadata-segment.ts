/**
 * The author and time of a range of revisions, in six bytes per revision. Each distinct author is
 * stored once.
 *
 *   position   0   1   2   3 ...       revisions are consecutive within a run; a gap, such as
 *   time      [ ] [ ] [ ] [ ]          after a snapshot installation, starts a new run
 *   author    [ ] [ ] [ ] [ ]   -> authors: user, client, operation
 *
 * Invariant: revisions increase.
 */
import { type Revision, assertLt } from '@conclave/base';
import { AUTHORS_MAX, AuthorTable, type RevisionAuthor } from './author-table.js';

/** The revision metadata consists of two segments of this size. */
export const SEGMENT_REVISIONS = 524_288;
export const CHUNK_REVISIONS = 16_384;
const NAME_CHARACTERS = 256;
const AUTHOR_CACHE_MAX = 4_096;

/** The metadata of one revision. */
export interface RevisionRecord extends RevisionAuthor {
  readonly revision: Revision;
  /** Unix time in seconds. */
  readonly time: number;
}

/** The last author of a connection, cached by connection name. */
interface CachedAuthor {
  user: string;
  gateway: string;
  operation: string;
  author: number;
}

export interface MetadataChunk {
  /** Unix time in seconds. */
  readonly times: Uint32Array;
  readonly authors: Uint16Array;
}

interface RevisionRun {
  readonly position: number;
  readonly revision: Revision;
}

export class MetadataSegment {
  readonly authors = new AuthorTable();
  readonly runs: RevisionRun[] = [];
  /** All but the last are full. */
  readonly chunks: MetadataChunk[] = [];
  count = 0;
  #authorCache = new Map<string, CachedAuthor>();
  /** 0 if the segment is empty. */
  #last: Revision = 0;

  get isFull(): boolean {
    return this.count === SEGMENT_REVISIONS || this.authors.length === AUTHORS_MAX;
  }

  get first(): Revision {
    return this.runs[0]?.revision ?? 0;
  }

  get last(): Revision {
    return this.#last;
  }

  /**
   * Adds a revision. See `RequestOrigin` for `client` and `gateway`. Usually costs one map lookup.
   */
  add(
    revision: Revision,
    time: number,
    user: string,
    client: string,
    gateway: string,
    operation: string,
  ): void {
    let cached = this.#authorCache.get(client);
    if (
      cached === undefined ||
      cached.user !== user ||
      cached.operation !== operation ||
      cached.gateway !== gateway
    ) {
      cached = this.#cacheAuthor(user, client, gateway, operation);
    }
    this.addBy(revision, time, cached.author);
  }

  /** Adds a revision whose author is already in `authors`. */
  addBy(revision: Revision, time: number, author: number): void {
    assertLt(this.#last, revision, 'MetadataSegment: revisions increase');
    const position = this.count++;
    const at = position % CHUNK_REVISIONS;
    if (at === 0) {
      const times = new Uint32Array(CHUNK_REVISIONS);
      this.chunks.push({ times, authors: new Uint16Array(CHUNK_REVISIONS) });
    }
    const chunk = this.chunks[this.chunks.length - 1] as MetadataChunk;
    chunk.times[at] = time;
    chunk.authors[at] = author;
    if (revision !== this.#last + 1 || position === 0) this.runs.push({ position, revision });
    this.#last = revision;
  }

  /** Returns -1 if the revision is not in this segment. */
  positionOf(revision: Revision): number {
    const position = this.firstFrom(revision);
    return position < this.count && this.revisionAt(position) === revision ? position : -1;
  }

  /** Returns the position of the first revision at or after `revision`, or `count`. */
  firstFrom(revision: Revision): number {
    const at = lastBelow(this.runs, (run) => run.revision <= revision);
    if (at < 0) return 0;
    const run = this.runs[at] as RevisionRun;
    const end = this.runs[at + 1]?.position ?? this.count;
    return Math.min(end, run.position + revision - run.revision);
  }

  revisionAt(position: number): Revision {
    const at = lastBelow(this.runs, (run) => run.position <= position);
    const run = this.runs[at] as RevisionRun;
    return run.revision + position - run.position;
  }

  timeAt(position: number): number {
    const chunk = this.chunks[Math.floor(position / CHUNK_REVISIONS)] as MetadataChunk;
    return chunk.times[position % CHUNK_REVISIONS] as number;
  }

  recordAt(position: number): RevisionRecord {
    const chunk = this.chunks[Math.floor(position / CHUNK_REVISIONS)] as MetadataChunk;
    const author = this.authors.at(chunk.authors[position % CHUNK_REVISIONS] as number);
    return { ...author, revision: this.revisionAt(position), time: this.timeAt(position) };
  }

  #cacheAuthor(user: string, client: string, gateway: string, operation: string): CachedAuthor {
    const author = {
      user: user.slice(0, NAME_CHARACTERS),
      client: formatClient(client, gateway).slice(0, NAME_CHARACTERS),
      operation,
    };
    const cached = { user, gateway, operation, author: this.authors.intern(author) };
    // Bound the cache, which otherwise accumulates closed connections.
    if (this.#authorCache.size >= AUTHOR_CACHE_MAX) this.#authorCache = new Map();
    this.#authorCache.set(client, cached);
    return cached;
  }
}

/**
 * Formats a client's address without its ephemeral port: `10.0.0.7:4711` through `gateway g1
 * 10.0.0.5:4712` becomes `10.0.0.7 gateway g1`. If the client's address is unknown, only the gateway remains.
 */
function formatClient(client: string, gateway: string): string {
  if (client.startsWith('gateway ')) return client.slice(0, client.lastIndexOf(' '));
  if (gateway === '') return hostOf(client);
  return `${hostOf(client)} ${gateway.slice(0, gateway.lastIndexOf(' '))}`;
}

/** Strips the port and brackets, and unwraps an IPv4-mapped IPv6 address. */
function hostOf(address: string): string {
  return address.replace(/:\d+$/, '').replace(/^\[(?:::ffff:(?=.*\.))?(.*)\]$/, '$1');
}

/**
 * Binary search for the last row that satisfies `isBelow`, which must hold for a prefix. -1 if
 * none.
 */
function lastBelow<T>(rows: readonly T[], isBelow: (row: T) => boolean): number {
  let lo = 0;
  let hi = rows.length;
  while (lo < hi) {
    const mid = (lo + hi) >>> 1;
    if (isBelow(rows[mid] as T)) lo = mid + 1;
    else hi = mid;
  }
  return lo - 1;
}
