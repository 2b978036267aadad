/**
 * What the clients have observed, and its comparison with the changes that the store has made. The numbers
 * are those of the guarantees in docs/reference/http-api.md. Every written value is unique.
 */
import {
  type RegisterAction,
  type RegisterOperation,
  checkRegister,
} from '../../../../../test-support/sim/src/cluster/checkers/linearizability.js';

export interface Change {
  readonly key: string;
  /** Null for a deletion. */
  readonly value: string | null;
  readonly revision: number;
}

export interface Write {
  readonly key: string;
  readonly value: string;
  /** The reported revision, if the write has succeeded. */
  outcome: number | 'rejected' | 'unknown';
}

/** The value of each lock from `/api/locks`. It is not unique, because a repetition can create a ticket again. */
export const QUEUED_VALUE = 'queued';
/** Keeps a fenced key out of its lock's queue. */
const FENCED_PREFIX = 'app/by/';

/** A key that is changed only under a lock, and only by the holder with this token. */
export function fencedKey(lock: string, token: number): string {
  return `${FENCED_PREFIX}${lock}.fenced/${token}`;
}

/** The time during which a response has entitled its client to a lock. */
export interface Hold {
  readonly name: string;
  readonly token: number;
  readonly fromMs: number;
  toMs: number;
}

/** The conditions of a transaction, and its response. The revision of a missing key is 0. */
export interface Conditions {
  readonly expected: readonly { readonly key: string; readonly revision: number }[];
  /** The revision of the transaction, or the indexes of the conditions that have failed. */
  readonly outcome: number | readonly number[];
}

export interface View {
  readonly prefix: string;
  /** For one level. Each folder is a key with an empty value. */
  readonly delimiter?: string;
  readonly revision: number;
  readonly keys: ReadonlyMap<string, string>;
}

/** The characters after the number break careless encoders and line readers. */
const AWKWARD_TEXT = ' Zürich Århus \u0085\u2028\r\n\ndata: "\u{1f512}".';

export class History {
  readonly violations: string[] = [];
  /** The statuses, error codes and situations that have occurred. */
  readonly seen = new Set<string>();
  readonly holds: Hold[] = [];
  readonly views: View[] = [];
  readonly conditions: Conditions[] = [];
  readonly #writes = new Map<string, Write>();
  readonly #registers = new Map<string, RegisterOperation[]>();
  #clock = 0;

  report(guarantee: number, text: string): void {
    this.violations.push(`${guarantee}: ${text}`);
  }

  newWrite(key: string): Write {
    const write: Write = { key, value: this.#writes.size + AWKWARD_TEXT, outcome: 'unknown' };
    this.#writes.set(write.value, write);
    return write;
  }

  /** Starts an operation on a key without a TTL. The result records its end. */
  begin(key: string): (action: RegisterAction, isKnown?: boolean) => void {
    const call = this.#clock++;
    const operations = this.#registers.get(key) ?? [];
    this.#registers.set(key, operations);
    return (action, isKnown = true) => {
      operations.push({ id: call, call, ret: isKnown ? this.#clock++ : Infinity, action });
    };
  }

  check(changes: readonly Change[]): void {
    this.#checkWrites(changes);
    this.checkFencing(changes);
    const stored = new Set(changes.map(({ value }) => value));
    for (const [key, all] of this.#registers) {
      // An interrupted write that the store has never had would only enlarge the search.
      const verdict = checkRegister(
        all.filter((op) => op.ret < Infinity || stored.has(op.action.value)),
      );
      if (verdict !== 'linearizable')
        this.report(1, `the history of ${key} is not linearizable (${verdict})`);
    }
    const holds = this.holds.filter(({ fromMs, toMs }) => fromMs < toMs);
    for (const one of holds) {
      const next = holds.find(
        ({ name, token, fromMs }) => name === one.name && token > one.token && fromMs < one.toMs,
      );
      if (next)
        this.report(2, `the holder with token ${one.token} outlasts the start of ${next.token}`);
    }
    for (const view of this.views) this.#checkView(view, changes);
    for (const one of this.conditions) this.#checkConditions(one, changes);
  }

  checkFencing(changes: readonly Change[]): void {
    const created = new Map<string, number>();
    for (const { key, value, revision } of changes) {
      const [lock = '', token] = key.replace(FENCED_PREFIX, '').split('.fenced/');
      if (token !== undefined && created.get(lock) !== Number(token))
        this.report(2, `${key} was changed at ${revision}, after its lock had ended`);
      if (value === null) created.delete(key);
      else if (!created.has(key)) created.set(key, revision);
    }
  }

  #checkWrites(changes: readonly Change[]): void {
    const revisions = new Map<string, number>();
    for (const { key, value, revision } of changes) {
      if (value === null || value === QUEUED_VALUE) continue;
      if (this.#writes.get(value)?.key !== key)
        this.report(3, `no client wrote ${JSON.stringify(value)} to ${key}`);
      if (revisions.has(value))
        this.report(4, `a write to ${key} was applied again at ${revision}`);
      revisions.set(value, revision);
    }
    for (const { key, value, outcome } of this.#writes.values()) {
      const actual = revisions.get(value) ?? 'rejected';
      if (outcome === 'unknown' || outcome === actual) continue;
      this.report(1, `a write to ${key} was reported as ${outcome}, but was ${actual}`);
    }
  }

  #checkConditions({ expected, outcome }: Conditions, changes: readonly Change[]): void {
    const end = typeof outcome === 'number' ? outcome : Infinity;
    const changed = expected.flatMap(({ key, revision }, i) =>
      changes.some((one) => one.key === key && one.revision > revision && one.revision < end)
        ? i
        : [],
    );
    if (typeof outcome === 'number') {
      if (changed.length > 0)
        this.report(1, `the transaction at ${outcome} has ignored a condition`);
    } else if (outcome.length === 0 || !outcome.every((i) => changed.includes(i))) {
      this.report(1, `a transaction names [${outcome.join()}] as failed, of [${changed.join()}]`);
    }
  }

  #checkView({ prefix, delimiter, revision, keys }: View, changes: readonly Change[]): void {
    const state = new Map<string, string>();
    for (const change of changes) {
      if (change.revision > revision || !change.key.startsWith(prefix)) continue;
      if (change.value === null) state.delete(change.key);
      else state.set(change.key, change.value);
    }
    for (const key of Array.from(state.keys())) {
      const [first, ...rest] = delimiter ? key.slice(prefix.length).split(delimiter) : [];
      if (rest.length === 0) continue;
      state.delete(key);
      state.set(prefix + first + delimiter, '');
    }
    const isEqual =
      state.size === keys.size && [...state].every(([key, value]) => keys.get(key) === value);
    if (!isEqual) this.report(6, `a client has a wrong state of ${prefix} at revision ${revision}`);
  }
}
