/** The fixed beginnings of the messages with which quotas reject a write. */
export const QuotaError = {
  FULL: 'conclave: quota exceeded',
  RATE_LIMITED: 'conclave: write rate limit exceeded',
  RESERVED: 'conclave: the remaining database space is reserved',
} as const;

/** This limit affects apply results, so changing it requires a new feature number. */
export const QUOTA_PREFIX_BYTES_MAX = 256;
