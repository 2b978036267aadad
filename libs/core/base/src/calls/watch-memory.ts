/** The memory that a server has for the watches of one stream. `ClientBudget` implements it. */
export interface WatchMemory {
  /** Returns false if the stream's client holds too much to create another watch. */
  admits(): boolean;
  /** Counts bytes on the heap for the client, until the stream ends. Negative bytes are released. */
  add(heapBytes: number): void;
  /** Counts bytes that several clients share. The caller must release them, even after the stream. */
  addShared(heapBytes: number): void;
}

/** For the server's own streams, which are bounded by the calls that they serve. */
export const UNCOUNTED_WATCHES: WatchMemory = {
  admits: () => true,
  add() {},
  addShared() {},
};

/** The `cancel_reason` of a refused watch, and the text of a refused stream. */
export const CLIENT_MEMORY_FULL =
  'conclave: the server has no memory for more watches or streams of this client; close unused ones';

/** Clients reopen a stream that ends with UNAVAILABLE, and then learn which of its watches no longer fit. */
export const EVICTED_STREAM = 'conclave: the server ended the stream to free memory; open it again';
