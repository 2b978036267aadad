/** Codes of etcd's v2 errors that the store itself gives. */
export const V2FaultCode = {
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

/** Why something was not done, or cannot be told. */
export class V2Fault {
  readonly code: number;
  readonly cause: string;

  constructor(code: number, cause: string) {
    this.code = code;
    this.cause = cause;
  }
}

/** One change, as it stands in the history and goes to who waits for it. */
export interface V2Event {
  /** Of the change; the first one after a wait's own. */
  readonly index: number;
  readonly path: string;
  /** As clients get it, without a line end. */
  readonly json: Uint8Array;
  /** Only the time to live was changed: nobody is told. */
  readonly isRefresh: boolean;
  /** A directory went, and all below it. */
  readonly isDirGone: boolean;
}
