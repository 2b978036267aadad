/**
 * A `RegistryStore` in a local RocksDB engine, with a full copy in memory.
 *
 * Each change is written as one batch and flushed before it becomes visible or is acknowledged. The
 * store does not rely on RocksDB's write-ahead log, so a crash leaves exactly the last completed
 * flush. Changes are serialized through a bounded queue. Expired tokens become invisible
 * immediately, and `sweep` removes them. The first engine failure is permanent.
 */
import {
  type Clock,
  type DiskFailure,
  type Engine,
  type EngineOp,
  type EngineRow,
  assert,
  decodeUtf8,
  encodeUtf8,
} from '@conclave/base';
import {
  META_KEY,
  REGISTRY_FORMAT,
  type TokenRow,
  decodeMember,
  decodeMeta,
  decodeToken,
  encodeRow,
  memberKey,
  memberRange,
  tokenKey,
} from './local-rows.js';
import {
  ChangeHub,
  type MemberRecord,
  type PutMode,
  type RegistryChange,
  type RegistryRejection,
  type RegistryStore,
  StoreError,
  type StoreLimits,
  type TokenOptions,
  type TokenView,
  putRejection,
} from './registry-store.js';

const QUEUE_MAX = 4_096;
const SCAN_ROWS = 500;
/** The maximum number of tokens that one sweep removes. */
const SWEEP_TOKENS_MAX = 100;

export interface LocalStorePorts {
  readonly engine: Engine;
  readonly clock: Clock;
  /** Called if the engine fails. No further change can succeed, so the process should exit. */
  readonly failed: (message: string) => void;
}

interface Token {
  row: TokenRow;
  readonly members: Map<string, MemberRecord>;
}

/** The writes of a change, and the function that updates memory once they are durable. */
interface PlannedChange {
  readonly ops: readonly EngineOp[];
  readonly member?: MemberRecord;
  readonly before?: MemberRecord | null;
  apply(): void;
}

export class LocalStore implements RegistryStore {
  readonly #limits: StoreLimits;
  readonly #ports: LocalStorePorts;
  readonly #hub = new ChangeHub();
  readonly #tokens = new Map<string, Token>();
  #index = 1;
  #bytes = 0;
  #queued = 0;
  #tail: Promise<void> = Promise.resolve();
  #failure: string | null = null;

  private constructor(limits: StoreLimits, ports: LocalStorePorts) {
    this.#limits = limits;
    this.#ports = ports;
  }

  /**
   * Loads the registry. Rejects with a `ConclaveError` if it is corrupt or has an unknown format.
   */
  static async open(limits: StoreLimits, ports: LocalStorePorts): Promise<LocalStore> {
    const store = new LocalStore(limits, ports);
    const [meta] = await readEngine<readonly (Uint8Array | null)[]>((done) =>
      ports.engine.get([META_KEY], done),
    );
    if (meta) store.#index = decodeMeta(meta).index;
    await store.#scan('t/', 't0', (key, value) => {
      const row = decodeToken(key, value);
      store.#tokens.set(key.slice(2), { row, members: new Map() });
      store.#bytes += publicationBytes(row);
    });
    await store.#scan('m/', 'm0', (key, value) => {
      const slash = key.indexOf('/', 2);
      const id = key.slice(slash + 1);
      const member = { id, ...decodeMember(key, value) };
      store.#tokens.get(key.slice(2, slash))?.members.set(id, member);
      store.#bytes += id.length + member.value.length;
    });
    return store;
  }

  get tokenCount(): number {
    return this.#tokens.size;
  }

  watch(token: string, changed: () => void): () => void {
    return this.#hub.watch(token, changed);
  }

  isHealthy(): Promise<boolean> {
    return Promise.resolve(this.#failure === null && this.#queued < QUEUE_MAX);
  }

  read(token: string): Promise<TokenView> {
    const found = this.#find(token);
    if (found === null) return Promise.resolve({ index: this.#index, record: null });
    const { size, sizeIndex, createdMs, ttlMs, removedIndex, publication = null } = found.row;
    const members = [...found.members.values()].sort((a, b) => a.createdIndex - b.createdIndex);
    const expiresMs = ttlMs === 0 ? null : createdMs + ttlMs;
    const record = { token, size, sizeIndex, createdMs, expiresMs, removedIndex, members };
    return Promise.resolve({ index: this.#index, record: { ...record, publication } });
  }

  createToken(
    token: string,
    size: number,
    { isInitial }: TokenOptions = {},
  ): Promise<RegistryChange> {
    return this.#change(token, () => {
      if (this.#find(token) !== null) return 'token-exists';
      if (!isInitial && this.#tokens.size >= this.#limits.tokensMax) return 'too-many-tokens';
      const index = this.#index + 1;
      const createdMs = Math.floor(this.#ports.clock.wallMs());
      const ttlMs = this.#limits.tokenTtlMs;
      const row = {
        size,
        sizeIndex: index,
        createdMs,
        ttlMs,
        removedIndex: 0,
        isFixed: true as const,
      };
      const ops: EngineOp[] = [{ type: 'put', key: tokenKey(token), value: encodeRow(row) }];
      // Delete the members of an expired token with the same name.
      const { lo, hi } = memberRange(token);
      if (this.#tokens.has(token)) ops.unshift({ type: 'delete-range', lo, hi });
      return {
        ops,
        apply: () => {
          this.#dropToken(token);
          this.#tokens.set(token, { row, members: new Map() });
        },
      };
    });
  }

  putMember(token: string, id: string, value: string, mode: PutMode): Promise<RegistryChange> {
    return this.#change(token, () => {
      const found = this.#find(token);
      if (found === null) return 'no-token';
      const before = found.members.get(id) ?? null;
      const rejection = putRejection(mode, before !== null, found.members.size, this.#limits);
      if (rejection !== null) return rejection;
      const grows = value.length - (before?.value.length ?? -id.length);
      if (this.#bytes + grows > this.#limits.bytesMax) return 'registry-full';
      const index = this.#index + 1;
      // As in v2, `set` recreates the node and `update` keeps its creation index.
      const createdIndex = before !== null && mode === 'update' ? before.createdIndex : index;
      const row = { value, createdIndex, modifiedIndex: index };
      const member = { id, ...row };
      return {
        ops: [{ type: 'put', key: memberKey(token, id), value: encodeRow(row) }],
        member,
        before,
        apply: () => {
          found.members.set(id, member);
          this.#bytes += grows;
        },
      };
    });
  }

  removeMember(token: string, id: string): Promise<RegistryChange> {
    return this.#change(token, () => {
      const found = this.#find(token);
      if (found === null) return 'no-token';
      const before = found.members.get(id);
      if (before === undefined) return 'no-member';
      const index = this.#index + 1;
      const row = { ...found.row, removedIndex: index };
      return {
        ops: [
          { type: 'delete', key: memberKey(token, id) },
          { type: 'put', key: tokenKey(token), value: encodeRow(row) },
        ],
        before,
        apply: () => {
          found.members.delete(id);
          found.row = row;
          this.#bytes -= id.length + before.value.length;
        },
      };
    });
  }

  publish(token: string, value: string, modifiedIndex: number): Promise<RegistryChange> {
    return this.#change(token, () => {
      const found = this.#find(token);
      if (found === null) return 'no-token';
      const { row } = found;
      if ((row.publication?.modifiedIndex ?? 0) !== modifiedIndex) return 'publication-changed';
      const grows = value.length - publicationBytes(row);
      if (grows > 0 && this.#bytes + grows > this.#limits.bytesMax) return 'registry-full';
      const index = this.#index + 1;
      const createdIndex = row.publication?.createdIndex ?? index;
      const publication = { value, createdIndex, modifiedIndex: index };
      return this.#planRow(token, found, { ...row, ttlMs: this.#renewedTtlMs(row), publication });
    });
  }

  removePublication(token: string): Promise<RegistryChange> {
    return this.#change(token, () => {
      const found = this.#find(token);
      if (found === null) return 'no-token';
      return this.#planRow(token, found, { ...found.row, publication: undefined });
    });
  }

  removeToken(token: string): Promise<RegistryChange> {
    return this.#change(token, () => {
      if (this.#find(token) === null) return 'no-token';
      return this.#planRemoval(token);
    });
  }

  /** Removes expired tokens, and returns their number. */
  async sweep(): Promise<number> {
    const over: string[] = [];
    for (const [token, { row }] of this.#tokens) {
      if (this.#isExpired(row)) over.push(token);
      if (over.length >= SWEEP_TOKENS_MAX) break;
    }
    for (const token of over) {
      await this.#change(token, () => {
        // The token may have been recreated in the meantime.
        const found = this.#tokens.get(token);
        if (found === undefined || !this.#isExpired(found.row)) return 'no-token';
        return this.#planRemoval(token);
      });
    }
    return over.length;
  }

  async close(): Promise<void> {
    await this.#tail;
    this.#failure ??= 'the registry is closed';
    await new Promise<void>((resolve) => this.#ports.engine.close(() => resolve()));
  }

  /** A renewal never shortens a token's lifetime. */
  #renewedTtlMs({ createdMs, ttlMs }: TokenRow): number {
    const { tokenTtlMs } = this.#limits;
    if (ttlMs === 0 || tokenTtlMs === 0) return 0;
    return Math.max(ttlMs, Math.floor(this.#ports.clock.wallMs()) - createdMs + tokenTtlMs);
  }

  #planRow(token: string, found: Token, row: TokenRow): PlannedChange {
    return {
      ops: [{ type: 'put', key: tokenKey(token), value: encodeRow(row) }],
      apply: () => {
        this.#bytes += publicationBytes(row) - publicationBytes(found.row);
        found.row = row;
      },
    };
  }

  #planRemoval(token: string): PlannedChange {
    const { lo, hi } = memberRange(token);
    return {
      ops: [
        { type: 'delete', key: tokenKey(token) },
        { type: 'delete-range', lo, hi },
      ],
      apply: () => this.#dropToken(token),
    };
  }

  #dropToken(token: string): void {
    const found = this.#tokens.get(token);
    if (found === undefined) return;
    for (const { id, value } of found.members.values()) this.#bytes -= id.length + value.length;
    this.#bytes -= publicationBytes(found.row);
    this.#tokens.delete(token);
    assert(this.#bytes >= 0, 'the registry size is not negative');
  }

  #isExpired(row: TokenRow): boolean {
    return row.ttlMs !== 0 && this.#ports.clock.wallMs() >= row.createdMs + row.ttlMs;
  }

  /** Returns null if the token does not exist or has expired. */
  #find(token: string): Token | null {
    const found = this.#tokens.get(token);
    return found === undefined || this.#isExpired(found.row) ? null : found;
  }

  /**
   * Queues a change. It is planned when it reaches the front, and applied to memory after the
   * flush.
   */
  #change(token: string, plan: () => PlannedChange | RegistryRejection): Promise<RegistryChange> {
    if (this.#queued >= QUEUE_MAX) {
      return Promise.reject(new StoreError('too many pending writes'));
    }
    this.#queued++;
    const result = this.#tail.then(async (): Promise<RegistryChange> => {
      if (this.#failure !== null) throw new StoreError(this.#failure);
      const planned = plan();
      if (typeof planned === 'string') return { ok: false, code: planned, index: this.#index };
      const meta = encodeRow({ format: REGISTRY_FORMAT, index: this.#index + 1 });
      await this.#write([...planned.ops, { type: 'put', key: META_KEY, value: meta }]);
      this.#index++;
      planned.apply();
      this.#hub.notify(token);
      const { member = null, before = null } = planned;
      return { ok: true, index: this.#index, member, before };
    });
    const over = (): void => {
      this.#queued--;
    };
    this.#tail = result.then(over, over);
    return result;
  }

  async #write(ops: readonly EngineOp[]): Promise<void> {
    const { engine } = this.#ports;
    await this.#done((done) => engine.write(ops, done));
    await this.#done((done) => engine.flush(done));
  }

  #done(start: (done: (failure: DiskFailure | null) => void) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      start((failure) => {
        if (failure === null) return resolve();
        this.#failure = `failed to write to the registry: ${failure.message}`;
        this.#ports.failed(this.#failure);
        reject(new StoreError(this.#failure));
      });
    });
  }

  async #scan(
    from: string,
    to: string,
    each: (key: string, value: Uint8Array) => void,
  ): Promise<void> {
    let lo: Uint8Array = encodeUtf8(from);
    const hi = encodeUtf8(to);
    for (;;) {
      const start = lo;
      const rows = await readEngine<readonly EngineRow[]>((done) =>
        this.#ports.engine.scan(start, hi, SCAN_ROWS, done),
      );
      for (const { key, value } of rows) each(decodeUtf8(key), value);
      const last = rows.at(-1);
      if (rows.length < SCAN_ROWS || last === undefined) return;
      lo = Uint8Array.of(...last.key, 0);
    }
  }
}

function publicationBytes({ publication }: TokenRow): number {
  return publication?.value.length ?? 0;
}

function readEngine<T>(
  start: (done: (failure: DiskFailure | null, result: T) => void) => void,
): Promise<T> {
  return new Promise((resolve, reject) => {
    start((failure, result) =>
      failure ? reject(new StoreError(failure.message)) : resolve(result),
    );
  });
}
