/** Row options for flags that are not implemented. `FlagSupport` in @conclave/process defines them. */
export const IGNORED = { support: 'ignored' } as const;
export const DEFAULT_ONLY = { support: 'default-only' } as const;
