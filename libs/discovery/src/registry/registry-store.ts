/**
 * The registry holds tokens, each with a cluster size, the members that have registered, and the
 * membership that the cluster's leader last published.
 * `LocalStore` keeps it in a local engine, and `ClusterStore` in an etcd v3 cluster that several
 * services can share.
 *
 * Both acknowledge a change only when it is durable. The index increases with each change and is
 * never reused, so `createdIndex` gives the registration order.
 */
import type { Publication } from '../published-cluster.js';

export interface MemberRecord {
  /** The ID that the member registered: hex, without padding. */
  readonly id: string;
  /** `name=url[,name=url]`. The store does not interpret it. */
  readonly value: string;
  readonly createdIndex: number;
  readonly modifiedIndex: number;
}

export interface TokenRecord {
  readonly token: string;
  /** The initial number of members. */
  readonly size: number;
  readonly sizeIndex: number;
  /** Null if unknown, as for a token that an operator wrote directly to the backend. */
  readonly createdMs: number | null;
  /** Null if the token never expires. */
  readonly expiresMs: number | null;
  /** The index of the last member removal, or 0. */
  readonly removedIndex: number;
  /** Sorted by `createdIndex`. */
  readonly members: readonly MemberRecord[];
  readonly publication: Publication | null;
}

export interface TokenOptions {
  /** A token of `--initial-tokens` is created even if the store has reached its limit. */
  readonly isInitial?: boolean;
}

/** A consistent read of a token at `index`. */
export interface TokenView {
  readonly index: number;
  readonly record: TokenRecord | null;
}

/** `create` requires a new member, `update` requires an existing one, and `set` accepts both. */
export type PutMode = 'create' | 'update' | 'set';

export type RegistryRejection =
  | 'token-exists'
  | 'no-token'
  | 'too-many-tokens'
  | 'member-exists'
  | 'no-member'
  | 'too-many-members'
  | 'publication-changed'
  | 'registry-full';

export type RegistryChange =
  | {
      readonly ok: true;
      readonly index: number;
      readonly member: MemberRecord | null;
      readonly before: MemberRecord | null;
    }
  | { readonly ok: false; readonly code: RegistryRejection; readonly index: number };

export interface StoreLimits {
  readonly tokensMax: number;
  readonly membersPerTokenMax: number;
  /** The total size of IDs and values. Only `LocalStore` enforces it. */
  readonly bytesMax: number;
  /** 0 means that tokens never expire. */
  readonly tokenTtlMs: number;
}

export const DEFAULT_STORE_LIMITS: StoreLimits = Object.freeze({
  tokensMax: 10_000,
  membersPerTokenMax: 64,
  bytesMax: 64 * 1024 * 1024,
  tokenTtlMs: 168 * 3_600_000,
});

/**
 * Methods reject with a `StoreError` if the store is unavailable. The outcome of a change is then
 * unknown.
 */
export interface RegistryStore {
  createToken(token: string, size: number, options?: TokenOptions): Promise<RegistryChange>;
  read(token: string): Promise<TokenView>;
  putMember(token: string, id: string, value: string, mode: PutMode): Promise<RegistryChange>;
  removeMember(token: string, id: string): Promise<RegistryChange>;
  /**
   * Replaces the publication if it has `modifiedIndex`, which is 0 if there is none. The token's
   * lifetime then starts again.
   */
  publish(token: string, value: string, modifiedIndex: number): Promise<RegistryChange>;
  removePublication(token: string): Promise<RegistryChange>;
  removeToken(token: string): Promise<RegistryChange>;
  /**
   * Calls `changed` after each change to the token, and sometimes spuriously. Returns a function
   * that unsubscribes.
   */
  watch(token: string, changed: () => void): () => void;
  /** Reports whether the store can accept changes. */
  isHealthy(): Promise<boolean>;
  /** For metrics. -1 if counting would require a request. */
  readonly tokenCount: number;
  close(): Promise<void>;
}

/** The store is unreachable, or the outcome of a change is unknown. */
export class StoreError extends Error {
  override readonly name = 'StoreError';
}

/** Returns why a member cannot be put into a token that has `count` members, or null. */
export function putRejection(
  mode: PutMode,
  exists: boolean,
  count: number,
  limits: StoreLimits,
): RegistryRejection | null {
  if (exists) return mode === 'create' ? 'member-exists' : null;
  if (mode === 'update') return 'no-member';
  return count >= limits.membersPerTokenMax ? 'too-many-members' : null;
}

/** Notifies listeners of changes to a token. Callers bound the number of listeners. */
export class ChangeHub {
  readonly #waiting = new Map<string, Set<() => void>>();

  watch(token: string, changed: () => void): () => void {
    const waiting = this.#waiting.get(token) ?? new Set();
    this.#waiting.set(token, waiting);
    waiting.add(changed);
    return () => {
      waiting.delete(changed);
      if (waiting.size === 0 && this.#waiting.get(token) === waiting) this.#waiting.delete(token);
    };
  }

  /** Iterates over a copy, because a listener may subscribe or unsubscribe. */
  notify(token: string): void {
    for (const changed of [...(this.#waiting.get(token) ?? [])]) changed();
  }

  /** Call this if changes may have been missed. */
  notifyAll(): void {
    for (const token of [...this.#waiting.keys()]) this.notify(token);
  }
}
