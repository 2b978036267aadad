/**
 * An import: this cluster takes the place of another one, and is a copy of it until the switch.
 *
 *     BEGIN  all that was here is forgotten: allowed before the first write, or in place of an earlier import
 *     COPY   stored versions, leases, users                            nobody reads or writes
 *     OPEN   the copy is whole                                         clients read and watch
 *     FOLLOW whole revisions behind it, leases, users, compactions
 *     END    the switch: clients write, leases run their whole time    it was never there
 *
 * Every step names the import, so that of two programs the one that began last goes on. Each can be
 * sent again: what is here already is skipped. While it is on, no lease ends by time and no client
 * changes anything.
 */
import {
  type AuthStore,
  FIRST_AUTH_REVISION,
  type RoleRecord,
  type Tokens,
  type UserRecord,
} from '@conclave/auth';
import { type EngineOp, type EngineRow, decodeUtf8 } from '@conclave/base';
import { type Lessor, MAX_TTL_SECONDS } from '@conclave/lease';
import type { KvStore } from '@conclave/mvcc';
import {
  type ImportRequest,
  ImportRow,
  ImportStep,
  type ImportUsers,
  type Lease,
} from '@conclave/wire';
import type { Command } from './command.js';
import { Feature } from './features.js';
import type { LeaseRows } from './lease-rows.js';
import { IMPORT_KEY } from './rows.js';
import type { Outcome } from './state-machine.js';
import type { ApplyErrorCode, ImportPhase } from './types.js';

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
  /** Empty: none is under way. */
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

  /** Whether a command has to wait for the end of the import. */
  bars(command: Command): boolean {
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

  /** False: `ready` is called when it is time to ask again whether `apply` can run without I/O. */
  prefetch(request: ImportRequest, ready: () => void): boolean {
    const { step } = request;
    const isSwitch = step === ImportStep.BEGIN || step === ImportStep.OPEN;
    if (!isSwitch || this.#refusal(request) !== null || this.#isDone(request)) return true;
    return this.#parts.store.settled(ready);
  }

  apply(request: ImportRequest, nowMs: number, outcome: Outcome): ApplyErrorCode | null {
    const refused = this.#refusal(request);
    if (refused !== null) return refused;
    if (this.#isDone(request)) return null;
    if (request.step === ImportStep.BEGIN) this.#begin(request.id);
    const wrong = request.users === null ? null : this.#replaceUsers(request.users);
    if (wrong !== null) return wrong;
    for (const lease of request.leases) this.#grant(lease, nowMs);
    const code = this.#step(request, nowMs, outcome);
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

  #refusal({ step, id }: ImportRequest): ApplyErrorCode | null {
    if (step !== ImportStep.BEGIN) {
      const isKnown = id !== '' && id === this.#id && step <= ImportStep.END;
      return isKnown ? null : 'import-unknown';
    }
    if (id === '' || id.length > ID_CHARS_MAX) return 'import-unknown';
    const { store, leases, auth } = this.#parts;
    const isNew = store.revision === 1 && leases.size === 0 && auth.isNew;
    return isNew || this.#id !== '' ? null : 'import-not-empty';
  }

  /** It was sent before. */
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

  #step(request: ImportRequest, nowMs: number, outcome: Outcome): ApplyErrorCode | null {
    const { store, leases } = this.#parts;
    switch (request.step) {
      case ImportStep.COPY: {
        // A retry that arrives after OPEN has nothing left to add.
        if (!store.isCopying) return null;
        const acceptsBumpMarker = this.#parts.feature() >= Feature.IMPORT_BUMP_MARKER;
        return store.copy(request.versions, acceptsBumpMarker) ? null : 'import-order';
      }
      case ImportStep.OPEN:
        return this.#open(request.compactRevision, nowMs, outcome);
      case ImportStep.FOLLOW:
        return this.#follow(request, outcome);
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

  #open(compactRevision: number, nowMs: number, outcome: Outcome): ApplyErrorCode | null {
    const { store, leases } = this.#parts;
    if (!store.openCopy(compactRevision)) return 'import-order';
    outcome.restored = true;
    if (compactRevision > 0) outcome.compacted = compactRevision;
    store.leasedKeys((key, lease) => {
      if (leases.attach(key, lease)) return;
      // An etcd that lost a lease and not its keys keeps these for good.
      this.#grant({ ID: lease, TTL: MAX_TTL_SECONDS }, nowMs);
      leases.attach(key, lease);
    });
    return null;
  }

  #follow({ versions, compactRevision }: ImportRequest, outcome: Outcome): ApplyErrorCode | null {
    const { store, leases } = this.#parts;
    if (store.isCopying) return 'import-order';
    const { events, leaseMoves, code } = store.replay(versions, (id) => leases.exists(id));
    for (const { key, from, to } of leaseMoves) leases.move(key, from, to);
    outcome.events = events;
    // What was written before a refusal is told as done: the next step says again what is wrong.
    if (code !== null) return events.length > 0 ? null : code;
    const isNew = compactRevision > Math.max(0, store.compactRevision);
    if (isNew && store.compact(compactRevision).ok) {
      outcome.compacted = compactRevision;
    }
    return null;
  }

  #grant({ ID, TTL }: Pick<Lease, 'ID' | 'TTL'>, nowMs: number): void {
    const { leases, leaseRows } = this.#parts;
    const ttl = Math.min(TTL, MAX_TTL_SECONDS);
    const known = leases.view(ID, nowMs);
    // At the source it was revoked and granted again, with the same keys perhaps.
    const keys = known === null || known.ttl === ttl ? null : leases.revoke(ID);
    if (leases.grant(ID, ttl, nowMs).ok) leaseRows.changed(ID);
    for (const key of keys ?? []) leases.attach(key, ID);
  }

  /** One that still has keys goes when they are deleted. */
  #forget(id: bigint): void {
    const { leases, leaseRows } = this.#parts;
    for (const _ of leases.attached(id)) return;
    if (leases.revoke(id) !== null) leaseRows.changed(id);
  }

  /** Whoever has a role that is not there, or a lock without a key, is refused before anything changes. */
  #replaceUsers({ enabled, revision, users, roles }: ImportUsers): ApplyErrorCode | null {
    const { auth, tokens } = this.#parts;
    const newRoles: RoleRecord[] = roles.map(({ name, keyPermission }) => {
      return { name: decodeUtf8(name), permissions: keyPermission };
    });
    const newUsers: UserRecord[] = users.map(({ name, password, options, roles: held }) => {
      const noPassword = options?.noPassword ?? false;
      return { name: decodeUtf8(name), password: password.slice(), noPassword, roles: held };
    });
    const code = auth.replace({ enabled, revision, users: newUsers, roles: newRoles });
    if (code === null) tokens.clear();
    return code;
  }
}
