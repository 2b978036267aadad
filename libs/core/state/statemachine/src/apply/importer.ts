/**
 * Applies a live import, during which this cluster is a read-only copy of a source cluster.
 *
 *     BEGIN   discards all data; allowed on an empty cluster, or to replace an earlier import
 *     COPY    adds stored versions, leases and users; clients can neither read nor write
 *     OPEN    completes the copy; clients can read and watch
 *     FOLLOW  applies later revisions, leases, users and compactions
 *     END     switches over; clients can write, and leases restart with their full TTL
 *
 * Each step carries the import's ID, so the most recent import wins. Steps are idempotent. During
 * an import, leases do not expire and clients cannot change keys, leases or users.
 */
import { type AuthStore, FIRST_AUTH_REVISION, type Tokens } from '@conclave/auth';
import type { EngineOp, EngineRow } from '@conclave/base';
import { type Lessor, MAX_TTL_SECONDS } from '@conclave/lease';
import type { KvStore } from '@conclave/mvcc';
import {
  type ImportRequest,
  ImportRow,
  ImportStep,
  type ImportUsers,
  type Lease,
} from '@conclave/wire';
import { toRoleRecord, toUserRecord } from '../persistence/auth-rows.js';
import type { Command } from './command.js';
import { Feature } from '../features.js';
import type { LeaseRows } from '../persistence/lease-rows.js';
import { IMPORT_KEY } from '../persistence/rows.js';
import type { ApplyErrorCode, ImportPhase, ApplyEffects } from '../types.js';

export interface ImporterParts {
  readonly store: KvStore;
  readonly leases: Lessor;
  readonly leaseRows: LeaseRows;
  readonly auth: AuthStore;
  readonly tokens: Tokens;
  /** The cluster's feature number. */
  readonly feature: () => number;
}

const ID_CHARS_MAX = 100;

export class Importer {
  readonly #parts: ImporterParts;
  /** Empty if no import is in progress. */
  #id = '';
  #changed = false;

  constructor(parts: ImporterParts) {
    this.#parts = parts;
  }

  get id(): string {
    return this.#id;
  }

  get phase(): ImportPhase {
    if (this.#id === '') return 'none';
    return this.#parts.store.isCopying ? 'copying' : 'following';
  }

  /** Reports whether the import in progress blocks this command. */
  blocks(command: Command): boolean {
    if (this.#id === '') return false;
    switch (command.type) {
      case 'write':
      case 'compaction':
      case 'lease-grant':
      case 'lease-revoke':
      case 'lease-expire':
      case 'lease-checkpoint':
      case 'auth':
        return true;
      default:
        return false;
    }
  }

  /** Returns true if `apply` can run now. Otherwise calls `ready` when the caller should retry. */
  prefetch(request: ImportRequest, ready: () => void): boolean {
    const { step } = request;
    const isSwitch = step === ImportStep.BEGIN || step === ImportStep.OPEN;
    if (!isSwitch || this.#validate(request) !== null || this.#isDone(request)) return true;
    return this.#parts.store.settled(ready);
  }

  apply(request: ImportRequest, nowMs: number, effects: ApplyEffects): ApplyErrorCode | null {
    const rejection = this.#validate(request);
    if (rejection !== null) return rejection;
    if (this.#isDone(request)) return null;
    if (request.step === ImportStep.BEGIN) this.#begin(request.id);
    const wrong = request.users === null ? null : this.#replaceUsers(request.users);
    if (wrong !== null) return wrong;
    for (const lease of request.leases) this.#grant(lease, nowMs);
    const code = this.#step(request, nowMs, effects);
    for (const id of request.goneLeases) this.#forget(id);
    return code;
  }

  restore(row: EngineRow): string | null {
    this.#id = ImportRow.decode(row.value).id;
    return this.#id === '' ? 'state: invalid import row' : null;
  }

  reset(): void {
    this.#id = '';
    this.#changed = false;
  }

  takeOps(ops: EngineOp[]): void {
    if (!this.#changed) return;
    this.#changed = false;
    const [row] = this.rows();
    ops.push(row === undefined ? { type: 'delete', key: IMPORT_KEY } : { type: 'put', ...row });
  }

  rows(): EngineRow[] {
    if (this.#id === '') return [];
    return [{ key: IMPORT_KEY, value: ImportRow.encode({ id: this.#id }) }];
  }

  #validate({ step, id }: ImportRequest): ApplyErrorCode | null {
    if (step !== ImportStep.BEGIN) {
      const isKnown = id !== '' && id === this.#id && step <= ImportStep.END;
      return isKnown ? null : 'import-unknown';
    }
    if (id === '' || id.length > ID_CHARS_MAX) return 'import-unknown';
    const { store, leases, auth } = this.#parts;
    const isNew = store.revision === 1 && leases.size === 0 && auth.isNew;
    return isNew || this.#id !== '' ? null : 'import-not-empty';
  }

  /** Reports whether this BEGIN or OPEN step is a duplicate. */
  #isDone({ step, id }: ImportRequest): boolean {
    if (step === ImportStep.BEGIN) return id === this.#id;
    return step === ImportStep.OPEN && !this.#parts.store.isCopying;
  }

  #begin(id: string): void {
    const { store, leases, leaseRows, auth, tokens } = this.#parts;
    this.#id = id;
    this.#changed = true;
    store.beginCopy();
    for (const lease of leases.ids()) {
      leases.revoke(lease);
      leaseRows.changed(lease);
    }
    auth.replace({ enabled: false, revision: FIRST_AUTH_REVISION, users: [], roles: [] });
    tokens.clear();
  }

  #step(request: ImportRequest, nowMs: number, effects: ApplyEffects): ApplyErrorCode | null {
    const { store, leases } = this.#parts;
    switch (request.step) {
      case ImportStep.COPY: {
        // A retry that arrives after OPEN has nothing left to add.
        if (!store.isCopying) return null;
        const acceptsBumpMarker = this.#parts.feature() >= Feature.IMPORT_BUMP_MARKER;
        return store.copy(request.versions, acceptsBumpMarker) ? null : 'import-order';
      }
      case ImportStep.OPEN:
        return this.#open(request.compactRevision, nowMs, effects);
      case ImportStep.FOLLOW:
        return this.#follow(request, effects);
      case ImportStep.END:
        if (store.isCopying || request.revision !== store.revision) return 'import-order';
        this.#id = '';
        this.#changed = true;
        leases.restart(nowMs);
        return null;
      default:
        return null;
    }
  }

  #open(compactRevision: number, nowMs: number, effects: ApplyEffects): ApplyErrorCode | null {
    const { store, leases } = this.#parts;
    if (!store.openCopy(compactRevision)) return 'import-order';
    effects.restored = true;
    if (compactRevision > 0) effects.compacted = compactRevision;
    store.leasedKeys((key, lease) => {
      if (leases.attach(key, lease)) return;
      // In etcd, keys whose lease is missing never expire.
      this.#grant({ ID: lease, TTL: MAX_TTL_SECONDS }, nowMs);
      leases.attach(key, lease);
    });
    return null;
  }

  #follow(
    { versions, compactRevision }: ImportRequest,
    effects: ApplyEffects,
  ): ApplyErrorCode | null {
    const { store, leases } = this.#parts;
    if (store.isCopying) return 'import-order';
    const { events, code } = store.replay(versions, leases);
    effects.events = events;
    // Report partial progress as success. The next step reports the error.
    if (code !== null) return events.length > 0 ? null : code;
    const isNew = compactRevision > Math.max(0, store.compactRevision);
    if (isNew && store.compact(compactRevision).ok) {
      effects.compacted = compactRevision;
    }
    return null;
  }

  #grant({ ID, TTL }: Pick<Lease, 'ID' | 'TTL'>, nowMs: number): void {
    const { leases, leaseRows } = this.#parts;
    const ttl = Math.min(TTL, MAX_TTL_SECONDS);
    const known = leases.view(ID, nowMs);
    // A different TTL means that the source granted the ID again. Preserve its keys.
    const keys = known === null || known.ttl === ttl ? null : leases.revoke(ID);
    if (leases.grant(ID, ttl, nowMs).ok) leaseRows.changed(ID);
    for (const key of keys ?? []) leases.attach(key, ID);
  }

  /** Removes a lease, unless it still has keys. */
  #forget(id: bigint): void {
    const { leases, leaseRows } = this.#parts;
    for (const _ of leases.attached(id)) return;
    if (leases.revoke(id) !== null) leaseRows.changed(id);
  }

  /** Fails without changes if a user's role is missing, or if auth is enabled without root. */
  #replaceUsers({ enabled, revision, users, roles }: ImportUsers): ApplyErrorCode | null {
    const { auth, tokens } = this.#parts;
    const records = { users: users.map(toUserRecord), roles: roles.map(toRoleRecord) };
    const code = auth.replace({ enabled, revision, ...records });
    if (code === null) tokens.clear();
    return code;
  }
}
