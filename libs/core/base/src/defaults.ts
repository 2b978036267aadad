/** etcd's defaults that packages in several layers need. */
export const ETCD_DEFAULTS = {
  electionMs: 1_000,
  maxRequestBytes: 1_572_864,
  tokenTtlMs: 300_000,
} as const;
