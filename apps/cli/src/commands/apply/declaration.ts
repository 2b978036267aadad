/** What a file of `apply` declares, and what a cluster has. Keys and prefixes are byte strings. */
import { type ByteString, fromByteString, prefixRangeEnd, toByteString } from '@conclave/base';
import { PermissionType, QuotaPriority } from '@conclave/wire';

export const ROOT = 'root';

export const ACCESS = {
  read: PermissionType.READ,
  write: PermissionType.WRITE,
  readwrite: PermissionType.READWRITE,
} as const;

export const PRIORITIES = {
  high: QuotaPriority.HIGH,
  normal: QuotaPriority.NORMAL,
  low: QuotaPriority.LOW,
} as const;

export interface Permission {
  readonly key: ByteString;
  /** Empty for a single key. */
  readonly rangeEnd: ByteString;
  readonly access: keyof typeof ACCESS;
}

/** All entries of a role for one range. A store from etcd may have some that a file cannot declare. */
export interface StoredPermission extends Omit<Permission, 'access'> {
  /** `nothing` if the range is empty or the type is unknown. */
  readonly access: Permission['access'] | 'nothing';
  /** The role has several entries for the range, and a grant would replace only the first. */
  readonly isRepeated?: boolean;
}

export interface User {
  readonly roles: readonly string[];
  /** Absent if the file does not set it. A cluster never reveals it. */
  readonly password?: string | undefined;
  /** Whether to keep or remove a password that the file does not set. Absent if the file is silent. */
  readonly keepPassword?: boolean;
}

/** A limit that is not set is absent. */
export interface Quota {
  readonly bytes?: number;
  readonly keys?: number;
  readonly writesPerSecond?: number;
  readonly priority?: keyof typeof PRIORITIES;
}

/** A section that the file omits is undefined, and is never pruned. */
export interface Declaration {
  /** The file has `users:` without a value, as it does after the last user's lines are deleted. */
  readonly hasBlankUsers?: true;
  readonly authentication?: boolean | undefined;
  readonly roles?: ReadonlyMap<string, readonly Permission[]> | undefined;
  readonly users?: ReadonlyMap<string, User> | undefined;
  readonly quotas?: ReadonlyMap<ByteString, Quota> | undefined;
  readonly keys?: ReadonlyMap<ByteString, ByteString> | undefined;
}

export interface ClusterState {
  readonly authentication: boolean;
  readonly roles: ReadonlyMap<string, readonly StoredPermission[]>;
  readonly users: ReadonlyMap<string, User>;
  readonly quotas: ReadonlyMap<ByteString, Quota>;
  /** By the prefix of a quota. */
  readonly usage: ReadonlyMap<ByteString, { readonly bytes: number; readonly keys: number }>;
  readonly keys: ReadonlyMap<ByteString, ByteString>;
}

export function rangeId({ key, rangeEnd }: StoredPermission): string {
  return JSON.stringify([key, rangeEnd]);
}

/** The empty prefix stands for all keys. */
export function prefixRange(prefix: ByteString): Pick<Permission, 'key' | 'rangeEnd'> {
  if (prefix === '') return { key: '\0', rangeEnd: '\0' };
  return { key: prefix, rangeEnd: toByteString(prefixRangeEnd(fromByteString(prefix))) };
}

/** Returns the prefix that a range stands for, or null. */
export function prefixOf({ key, rangeEnd }: StoredPermission): ByteString | null {
  if (key === '\0' && rangeEnd === '\0') return '';
  return key !== '' && prefixRange(key).rangeEnd === rangeEnd ? key : null;
}

export function nameOf<T extends Readonly<Record<string, number>>>(
  names: T,
  value: number,
): (keyof T & string) | undefined {
  return Object.keys(names).find((name) => names[name] === value);
}
