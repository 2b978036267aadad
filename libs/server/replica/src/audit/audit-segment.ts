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
import { type Revision, assert, assertLt } from '@conclave/base';

/** The audit log consists of two segments of this size. */
export const PART_REVISIONS = 524_288;
export const PIECE_REVISIONS = 16_384;
/** An author's index is stored in 16 bits. */
export const AUTHORS_MAX = 65_535;
const NAME_CHARACTERS = 256;
const SEEN_MAX = 4_096;

export interface TrailAuthor {
  /** Empty if authentication was disabled or the cluster made the change itself. */
  readonly user: string;
  /**
   * The client's host, followed by `gateway NAME` if it used one. Empty if another member received
   * the request.
   */
  readonly client: string;
  /** The name used in metrics, such as `Put`, `Txn` or `LeaseExpire`. */
  readonly operation: string;
}

/** The audit record of one revision. */
export interface Change extends TrailAuthor {
  readonly revision: Revision;
  /** Unix time in seconds. */
  readonly time: number;
}

/** The last author of a connection, cached by connection name. */
interface Seen {
  user: string;
  gateway: string;
  operation: string;
  author: number;
}

export interface Piece {
  /** Unix time in seconds. */
  readonly times: Uint32Array;
  readonly authors: Uint16Array;
}

interface Stretch {
  readonly position: number;
  readonly revision: Revision;
}

export class TrailPart {
  readonly authors: TrailAuthor[] = [];
  readonly stretches: Stretch[] = [];
  /** All but the last are full. */
  readonly pieces: Piece[] = [];
  count = 0;
  readonly #ids = new Map<string, number>();
  #seen = new Map<string, Seen>();
  /** 0 if the segment is empty. */
  #last: Revision = 0;

  get isFull(): boolean {
    return this.count === PART_REVISIONS || this.authors.length === AUTHORS_MAX;
  }

  get first(): Revision {
    return this.stretches[0]?.revision ?? 0;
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
    let seen = this.#seen.get(client);
    if (
      seen === undefined ||
      seen.user !== user ||
      seen.operation !== operation ||
      seen.gateway !== gateway
    ) {
      seen = this.#see(user, client, gateway, operation);
    }
    this.addBy(revision, time, seen.author);
  }

  /** Adds a revision whose author is already in `authors`. */
  addBy(revision: Revision, time: number, author: number): void {
    assertLt(this.#last, revision, 'AuditSegment: revisions increase');
    const position = this.count++;
    const at = position % PIECE_REVISIONS;
    if (at === 0) {
      const times = new Uint32Array(PIECE_REVISIONS);
      this.pieces.push({ times, authors: new Uint16Array(PIECE_REVISIONS) });
    }
    const piece = this.pieces[this.pieces.length - 1] as Piece;
    piece.times[at] = time;
    piece.authors[at] = author;
    if (revision !== this.#last + 1 || position === 0) this.stretches.push({ position, revision });
    this.#last = revision;
  }

  /** Returns the author's index in `authors`. */
  addAuthor(author: TrailAuthor): number {
    assert(this.authors.length < AUTHORS_MAX, 'AuditSegment: not full');
    this.#ids.set(idOf(author), this.authors.length);
    return this.authors.push(author) - 1;
  }

  /** Returns -1 if the revision is not in this segment. */
  positionOf(revision: Revision): number {
    const position = this.firstFrom(revision);
    return position < this.count && this.revisionAt(position) === revision ? position : -1;
  }

  /** Returns the position of the first revision at or after `revision`, or `count`. */
  firstFrom(revision: Revision): number {
    const at = lastBelow(this.stretches, (stretch) => stretch.revision <= revision);
    if (at < 0) return 0;
    const stretch = this.stretches[at] as Stretch;
    const end = this.stretches[at + 1]?.position ?? this.count;
    return Math.min(end, stretch.position + revision - stretch.revision);
  }

  revisionAt(position: number): Revision {
    const at = lastBelow(this.stretches, (stretch) => stretch.position <= position);
    const stretch = this.stretches[at] as Stretch;
    return stretch.revision + position - stretch.position;
  }

  timeAt(position: number): number {
    const piece = this.pieces[Math.floor(position / PIECE_REVISIONS)] as Piece;
    return piece.times[position % PIECE_REVISIONS] as number;
  }

  changeAt(position: number): Change {
    const piece = this.pieces[Math.floor(position / PIECE_REVISIONS)] as Piece;
    const author = this.authors[piece.authors[position % PIECE_REVISIONS] as number] as TrailAuthor;
    return { ...author, revision: this.revisionAt(position), time: this.timeAt(position) };
  }

  #see(user: string, client: string, gateway: string, operation: string): Seen {
    const author = {
      user: user.slice(0, NAME_CHARACTERS),
      client: placeOf(client, gateway).slice(0, NAME_CHARACTERS),
      operation,
    };
    const known = this.#ids.get(idOf(author));
    const seen = { user, gateway, operation, author: known ?? this.addAuthor(author) };
    // Bound the cache, which otherwise accumulates closed connections.
    if (this.#seen.size >= SEEN_MAX) this.#seen = new Map();
    this.#seen.set(client, seen);
    return seen;
  }
}

function idOf({ user, client, operation }: TrailAuthor): string {
  return `${operation} ${user.length} ${user} ${client}`;
}

/**
 * Formats a client's address without its ephemeral port: `10.0.0.7:4711` through `gateway g1
 * 10.0.0.5:4712` becomes `10.0.0.7 gateway g1`. Older gateways do not report the client's address.
 */
function placeOf(client: string, gateway: string): string {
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
