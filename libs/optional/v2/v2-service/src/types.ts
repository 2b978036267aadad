/** The etcd v2 error codes that the store returns. */
export const V2StoreErrorCode = {
  NOT_FOUND: 100,
  COMPARE_FAILED: 101,
  NOT_FILE: 102,
  NOT_DIR: 104,
  EXISTS: 105,
  READ_ONLY: 107,
  NOT_EMPTY: 108,
  INVALID_FORM: 210,
  WATCHER_CLEARED: 400,
  INDEX_CLEARED: 401,
} as const;

/** An etcd v2 error. It is returned, not thrown. */
export class V2StoreError {
  readonly code: number;
  readonly cause: string;

  constructor(code: number, cause: string) {
    this.code = code;
    this.cause = cause;
  }
}

/** One change, as stored in the window and delivered to waits. */
export interface V2Event {
  readonly index: number;
  readonly path: string;
  /** The response body, without a trailing newline. */
  readonly json: Uint8Array;
  /** True if only the TTL changed. A refresh does not trigger waits. */
  readonly isRefresh: boolean;
  /** True if a directory was removed with its descendants. */
  readonly isDirGone: boolean;
}
