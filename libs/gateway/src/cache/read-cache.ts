/**
 * A linearizable cache of responses to single-key gets. For each batch of gets, one request to the leader
 * returns the current revision N and the keys that changed since the previous validation, at revision V.
 *
 *    get -> cached? -> wait for Since(V) -> still cached, and permitted? -> respond at N
 *           otherwise send it to a member   otherwise send it to a member
 *
 * Each entry records the revision M at which it was read. Invariants within one generation:
 * - No cached key changed in (M, V]. V never decreases. A response with M < V is not cached.
 * - After the keys that changed in (V, N] are evicted, an entry with M <= N is valid at N. An entry with
 *   M > N is not used for that batch. Responses and validations may therefore arrive in any order.
 * - A get only joins a validation that has not been sent yet, so N is at least as new as the get.
 *
 * Entries are shared by all users, because a get returns the same bytes to every user who may read the key.
 * If authentication is enabled, the same response reports which clients have valid credentials at N and
 * which keys they may read. Any other get goes to a member, so the cache never produces an error itself.
 *
 * Revisions and auth versions are only comparable within one store and one member process. A new generation
 * therefore starts, with an empty cache, when the link to the leader changes, when the leader cannot list
 * all changes, and when it reports an import.
 */
import {
  ChunkedMessage,
  NumberMap,
  EMPTY_BYTES,
  EMPTY_METADATA,
  ResponseCache,
  type Revision,
  type UnaryClientCall,
} from '@conclave/base';
import type { Cache } from '@conclave/memory';
import {
  ChangesService,
  ChangesSinceRequest,
  ChangesSinceResponse,
  DecodeError,
  allocate,
  FieldScanner,
} from '@conclave/wire';
import type { LinkEntry } from '../members/member-link.js';
import type { MemberTable } from '../members/member-table.js';
import type { ReadBalancer } from '../members/read-balancer.js';
import type { RevisionFloor } from '../members/revision-floor.js';
import type { RouterOptions, RouterPorts } from '../options.js';
import { headerRevision } from '../protobuf/scanner.js';
import {
  BatchReaders,
  type ClientCredentials,
  PermissionStore,
  READERS_BYTES_MAX,
} from './permissions.js';

/** An entry is its revision as a float64, followed by the response without its header. */
const REVISION_BYTES = 8;
const RESPONSE_BYTES_MAX = 4_096;
/** Hits earn credit, and validations and misses use it. Without credit, the cache is suspended. */
const CREDIT_INITIAL = 64;
/** High enough to absorb a change to a key that many clients are reading. */
const CREDIT_MAX = 16_384;
const SUSPEND_MS = 1_000;
/** Once a batch has this many gets, the next iteration batches from its first get. */
const BATCHING_THRESHOLD = 4;
const NONE = -1;

export class ReadCache {
  readonly #options: RouterOptions;
  readonly #table: MemberTable;
  readonly #floor: RevisionFloor;
  readonly #reads: ReadBalancer;
  readonly #ports: Pick<RouterPorts, 'clock' | 'scheduler' | 'probe'>;
  readonly #entries: ResponseCache;
  readonly #permissions: PermissionStore;
  /** Holds one entry while it is assembled or its revision is decoded. */
  readonly #scratch = new Uint8Array(REVISION_BYTES + RESPONSE_BYTES_MAX);
  readonly #scratchRevision = new Float64Array(this.#scratch.buffer, 0, 1);
  #generation = 0;
  /** The link to the leader in this generation. */
  #leader: LinkEntry | null = null;
  /** V above; `NONE` while the cache is empty. */
  #validAt: Revision = NONE;
  readonly #inFlight = new NumberMap<CacheValidation>();
  #newest: CacheValidation | null = null;
  /** According to the last response. It only determines whether requests include credentials. */
  #isAuthEnabled = false;
  #lastBatchSize = 0;
  #credit = CREDIT_INITIAL;
  #suspendedUntilMs = 0;
  #isSuspended = false;

  constructor(
    options: RouterOptions,
    parts: {
      readonly members: MemberTable;
      readonly floor: RevisionFloor;
      readonly reads: ReadBalancer;
    },
    ports: Pick<RouterPorts, 'clock' | 'scheduler' | 'probe'>,
  ) {
    this.#options = options;
    this.#table = parts.members;
    this.#floor = parts.floor;
    this.#reads = parts.reads;
    this.#ports = ports;
    this.#entries = new ResponseCache(options.cacheBytesMax);
    this.#permissions = new PermissionStore(options.permissionBytesMax);
  }

  get caches(): readonly Cache[] {
    return [this.#entries, this.#permissions];
  }

  /** The value to pass to `store` for a get that is sent to a member now. */
  get generation(): number {
    return this.#isSuspended ? NONE : this.#generation;
  }

  /** Adds `get` to a batch, which later calls `hit` or `miss`. Returns false on an immediate miss. */
  enqueue(get: PendingGet, key: Uint8Array): boolean {
    const isAlone = this.#reads.batchSize < this.#options.readsBeforeCache;
    if (this.#isSuspended || (isAlone && this.#lastBatchSize < BATCHING_THRESHOLD)) return false;
    if (this.#validAt === NONE || this.#entries.get(key) === null) return false;
    const floor = this.#floor.revision;
    const newest = this.#newest;
    if (newest?.generation === this.#generation && newest.add(get, key, floor)) return true;
    if (this.#isAuthEnabled && get.credentials.bytes > READERS_BYTES_MAX) return false;
    return this.#startValidation()?.add(get, key, floor) === true;
  }

  /** Caches a member's response to a get that was sent in `generation`. */
  store(key: Uint8Array, response: Uint8Array, generation: number): void {
    if (generation === NONE || generation !== this.generation) return;
    if (this.#entries.get(key) !== null) return;
    const header = new FieldScanner(response);
    if (!header.next() || header.field !== 1) return;
    const revision = headerRevision(response, header.lo, header.hi);
    const bytes = response.length - header.hi;
    if (revision === 0 || revision < this.#validAt || bytes > RESPONSE_BYTES_MAX) return;
    if (this.#validAt === NONE) this.#validAt = revision;
    this.#scratchRevision[0] = revision;
    this.#scratch.set(response.subarray(header.hi), REVISION_BYTES);
    this.#entries.set(key, this.#scratch.subarray(0, REVISION_BYTES + bytes));
  }

  /** Ends a suspension, and abandons validations at a slow or unhealthy leader. */
  tick(nowMs: number): void {
    if (this.#isSuspended && nowMs >= this.#suspendedUntilMs) this.#isSuspended = false;
    for (const validation of this.#inFlight.values()) {
      const isLate = nowMs - validation.startMs > this.#options.leaderlessMs;
      if (!isLate && this.#table.isHealthy(validation.leader, nowMs)) continue;
      validation.cancel();
      this.#suspend();
      this.#abandon(validation);
    }
  }

  failed(validation: CacheValidation): void {
    this.#abandon(validation);
  }

  validated(validation: CacheValidation, result: ValidationResult): void {
    if (validation.generation !== this.#generation) return this.#abandon(validation);
    const { revision, response } = result;
    if (revision < validation.floor) {
      this.#floor.markUnconfirmed();
      this.clear();
      return this.#abandon(validation);
    }
    this.#floor.record(validation.leader, revision);
    this.#isAuthEnabled = response.authVersion > 0;
    // Neither is set during an import.
    if (!response.isOpen && !this.#isAuthEnabled) this.#suspend();
    else if (!response.isComplete) this.clear();
    else return this.#serve(validation, result);
    this.#abandon(validation);
  }

  #serve(validation: CacheValidation, { response, revision, header }: ValidationResult): void {
    const { keys: hashes, isOpen } = response;
    const view = new DataView(hashes.buffer, hashes.byteOffset, hashes.length);
    for (let at = 0; at + 4 <= hashes.length; at += 4)
      this.#entries.invalidate(view.getInt32(at, true));
    if (revision > this.#validAt) this.#validAt = revision;
    this.#remove(validation);
    const { gets, keys, readers } = validation;
    readers?.resolve(response);
    this.#lastBatchSize = gets.length;
    let hits = 0;
    let denied = 0;
    for (let i = 0; i < gets.length; i++) {
      const get = gets[i] as PendingGet;
      if (get.isFinished) continue;
      const key = keys[i] as Uint8Array;
      const isAllowed = isOpen || readers?.allows(i, key) === true;
      if (!isAllowed) denied++;
      const entry = isAllowed ? this.#entryAt(revision, key) : null;
      if (entry === null) {
        get.miss();
        continue;
      }
      const message = allocate(header.length + entry.length - REVISION_BYTES);
      for (let k = 0; k < header.length; k++) message[k] = header[k] as number;
      message.set(entry.subarray(REVISION_BYTES), header.length);
      get.hit(message);
      hits++;
    }
    this.#ports.probe.count('conclave_router_gets_kept_total', hits);
    // A validation costs about as much as one get. Denied gets do not count as misses, so that one
    // client with an expired token cannot suspend the cache for all others.
    const misses = gets.length - hits - denied;
    this.#credit = Math.min(CREDIT_MAX, this.#credit + hits - misses - 1);
    if (this.#credit < 0) this.#suspend();
  }

  /** Returns the entry for `key`, unless it was read after `revision`. */
  #entryAt(revision: Revision, key: Uint8Array): Uint8Array | null {
    const entry = this.#entries.get(key);
    if (entry === null) return null;
    for (let i = 0; i < REVISION_BYTES; i++) this.#scratch[i] = entry[i] as number;
    return (this.#scratchRevision[0] as number) <= revision ? entry : null;
  }

  /** Returns null if the cache cannot be validated now. */
  #startValidation(): CacheValidation | null {
    const nowMs = this.#ports.clock.monotonicMs();
    const leader = this.#table.leader(nowMs);
    if (leader === null) return null;
    if (leader !== this.#leader) {
      this.#leader = leader;
      this.clear();
      return null;
    }
    const readers = this.#isAuthEnabled ? new BatchReaders(this.#permissions) : null;
    const validation = new CacheValidation(this, leader, this.#generation, nowMs, readers);
    // A request that lists its readers is encoded after all gets of this iteration have arrived.
    if (readers !== null) this.#ports.scheduler.yieldTo(() => this.#sendDeferred(validation));
    else if (!this.#send(validation)) return null;
    validation.id = this.#inFlight.add(validation);
    this.#newest = validation;
    return validation;
  }

  #sendDeferred(validation: CacheValidation): void {
    if (!this.#inFlight.has(validation.id)) return;
    const isCurrent = validation.generation === this.#generation;
    if (!isCurrent || !this.#send(validation)) this.#abandon(validation);
  }

  #send(validation: CacheValidation): boolean {
    if (validation.send(this.#validAt)) return true;
    this.#suspend();
    return false;
  }

  #remove(validation: CacheValidation): void {
    this.#inFlight.delete(validation.id);
    if (this.#newest === validation) this.#newest = null;
  }

  /** Sends all gets of the batch to members. */
  #abandon(validation: CacheValidation): void {
    this.#remove(validation);
    for (const get of validation.gets) if (!get.isFinished) get.miss();
  }

  #suspend(): void {
    this.#isSuspended = true;
    this.#suspendedUntilMs = this.#ports.clock.monotonicMs() + SUSPEND_MS;
    this.#credit = CREDIT_INITIAL;
    this.clear();
  }

  /** Starts a new generation. */
  clear(): void {
    this.#generation++;
    if (this.#validAt !== NONE) this.#entries.clear();
    this.#permissions.clear();
    this.#validAt = NONE;
  }
}

/** A get that is waiting for its cached response to be validated. */
export interface PendingGet {
  readonly isFinished: boolean;
  readonly credentials: ClientCredentials;
  hit(response: Uint8Array): void;
  /** The get must be sent to a member. */
  miss(): void;
}

export interface ValidationResult {
  readonly response: ChangesSinceResponse;
  readonly revision: Revision;
  /** The encoded `header` field, with which each response served from the cache begins. */
  readonly header: Uint8Array;
}

/** One `Changes/Since` request to the leader, and the batch of gets that waits for its response. */
class CacheValidation implements UnaryClientCall {
  readonly method = ChangesService.since.path;
  readonly metadata = EMPTY_METADATA;
  readonly writeSequence = null;
  readonly timeoutMs = null;
  request = EMPTY_BYTES;
  /** Its key among the validations in flight. */
  id = 0;
  callId = 0;
  isSent = false;
  readonly gets: PendingGet[] = [];
  /** The key of each get. */
  readonly keys: Uint8Array[] = [];
  /** The revision floor when the last get arrived. */
  floor = 0;
  readonly leader: LinkEntry;
  readonly generation: number;
  readonly startMs: number;
  /** Null if authentication was disabled according to the previous response. */
  readonly readers: BatchReaders | null;
  readonly #owner: ReadCache;

  constructor(
    owner: ReadCache,
    leader: LinkEntry,
    generation: number,
    startMs: number,
    readers: BatchReaders | null,
  ) {
    this.#owner = owner;
    this.leader = leader;
    this.generation = generation;
    this.startMs = startMs;
    this.readers = readers;
  }

  /** Adds a get to the batch. Returns false if it needs a later request. */
  add(get: PendingGet, key: Uint8Array, floor: Revision): boolean {
    if (this.isSent) return false;
    if (this.readers !== null && !this.readers.add(get.credentials)) return false;
    this.gets.push(get);
    this.keys.push(key);
    this.floor = floor;
    return true;
  }

  /** Queues the request for the changes after `revision`. Returns false if the link rejects it. */
  send(revision: Revision): boolean {
    this.request = ChangesSinceRequest.encode({ revision, readers: this.readers?.seal() ?? [] });
    return this.leader.channel.sendUnary?.(this) === true;
  }

  cancel(): void {
    if (this.request !== EMPTY_BYTES) this.leader.channel.cancelUnary?.(this);
  }

  onResponse(message: Uint8Array | ChunkedMessage): void {
    const result = parseResult(message instanceof ChunkedMessage ? message.join() : message);
    if (result === null) this.#owner.failed(this);
    else this.#owner.validated(this, result);
  }

  onError(): void {
    this.#owner.failed(this);
  }
}

/** Returns null if the message is malformed. */
function parseResult(message: Uint8Array): ValidationResult | null {
  const first = new FieldScanner(message);
  if (!first.next() || first.field !== 1) return null;
  try {
    const response = ChangesSinceResponse.decode(message);
    const revision = response.header?.revision ?? 0;
    return revision > 0 ? { response, revision, header: message.subarray(0, first.hi) } : null;
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return null;
  }
}
