/** The fixed beginnings of the messages with which quotas reject a write. */
export const QuotaError = {
  FULL: 'conclave: quota exceeded',
  RATE_LIMITED: 'conclave: write rate limit exceeded',
  RESERVED: 'conclave: the remaining database space is reserved',
} as const;

/** This limit affects apply results, so changing it requires a new feature number. */
export const QUOTA_PREFIX_BYTES_MAX = 256;

/**
 * A delete within both limits is never refused, so that a full member can always be cleaned up. It is not a
 * large write, so the limit on unwritten state slows a series of them.
 */
export const SMALL_DELETE_KEYS = 4_000;
/** The total length of the keys. A single key may be longer. */
export const SMALL_DELETE_BYTES = 1024 * 1024;

/** The beginning of the message with which a member refuses a larger delete. etcd has no such error. */
export const DELETE_TOO_LARGE = 'conclave: the delete is too large';
