/** The messages between a `TestServer` and its worker thread. Each command gets one reply. */

export type Command =
  | { readonly type: 'start' | 'drop-connections' | 'compact' }
  | { readonly type: 'advance-clock'; readonly ms: number };

/** The endpoint for `start`, and the revision for `compact`. */
export type Reply = string | number | void;
