/**
 * Who wrote a stretch of the store's revisions, and when: six bytes a revision, and each author
 * once.
 *
 *     position   0   1   2   3 ...       revisions follow each other but where a gap is noted,
 *     time      [ ] [ ] [ ] [ ]          as after a snapshot was installed
 *     author    [ ] [ ] [ ] [ ]   -> authors: user, client, operation
 *
 * Invariant: revisions ascend.
 */
import { type Revision, assert, assertLt } from '@conclave/base';

/** Half of what is remembered: there are two parts. */
export const PART_REVISIONS = 524_288;
export const PIECE_REVISIONS = 16_384;
/** They are told by 16 bits. */
export const AUTHORS_MAX = 65_535;
const NAME_CHARACTERS = 256;
const SEEN_MAX = 4_096;

export interface TrailAuthor {
  /** '': authentication was off, or the cluster did it. */
  readonly user: string;
  /**
   * Where its client is, without a port, with `gateway NAME` behind it; '': it did not ask this
   * member.
   */
  readonly client: string;
  /** As in metrics: `Put`, `Txn`, `LeaseExpire`. */
  readonly operation: string;
}

/** What is known of how a revision came to be. */
export interface Change extends TrailAuthor {
  readonly revision: Revision;
  /** Seconds since 1970. */
  readonly time: number;
}

/** What a client did last, by the name of its connection. */
interface Seen {
  user: string;
  gateway: string;
  operation: string;
  author: number;
}

export interface Piece {
  /** Seconds since 1970. */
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
  /** 0: there is none. */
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

  /** See `Origin`. Most writes cost one look into a map. */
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

  /** The same for one of `authors`. */
  addBy(revision: Revision, time: number, author: number): void {
    assertLt(this.#last, revision, 'TrailPart: revisions ascend');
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

  /** Answers its place in `authors`. */
  addAuthor(author: TrailAuthor): number {
    assert(this.authors.length < AUTHORS_MAX, 'TrailPart: not full');
    this.#ids.set(idOf(author), this.authors.length);
    return this.authors.push(author) - 1;
  }

  /** -1: it is not known here. */
  positionOf(revision: Revision): number {
    const position = this.firstFrom(revision);
    return position < this.count && this.revisionAt(position) === revision ? position : -1;
  }

  /** Position of the first revision that is not below this one; `count`: there is none. */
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
    // Connections come and go.
    if (this.#seen.size >= SEEN_MAX) this.#seen = new Map();
    this.#seen.set(client, seen);
    return seen;
  }
}

function idOf({ user, client, operation }: TrailAuthor): string {
  return `${operation} ${user.length} ${user} ${client}`;
}

/**
 * `10.0.0.7` of `10.0.0.7:4711`, with `gateway g1` behind it for `gateway g1 10.0.0.5:4712`: ports come
 * and go. Gateways of older releases do not say where their clients are.
 */
function placeOf(client: string, gateway: string): string {
  if (client.startsWith('gateway ')) return client.slice(0, client.lastIndexOf(' '));
  if (gateway === '') return hostOf(client);
  return `${hostOf(client)} ${gateway.slice(0, gateway.lastIndexOf(' '))}`;
}

/** An IPv4 address may come as one of IPv6. */
function hostOf(address: string): string {
  return address.replace(/:\d+$/, '').replace(/^\[(?:::ffff:(?=.*\.))?(.*)\]$/, '$1');
}

/** The last of `rows` that `isBelow`; those are the first ones. -1: none is. */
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
