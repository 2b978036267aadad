/**
 * Calls that are whole when they come: one message, answered by one message or by a status. Most are. This
 * is a way beside `open` on which they cost little: what a handler must know of a head it prepares once,
 * there is one object a Call, and what came together may be dealt with together.
 *
 * Both ways mean the same. Either side may do without this one: then Calls are opened.
 */
import type { LongMessage } from '../long-message.js';
import type { EndOrigin, Metadata, StatusCode } from './call.js';

/** Which write of its session a Call is: what `SessionMetadata` says in words, beside the session itself. */
export interface WriteSequence {
  /** From 1. */
  readonly sequence: number;
  /** In [1, sequence]. */
  readonly lowest: number;
  /** Where its client is (`CallerMetadata.ADDRESS`); empty: not said. */
  readonly address: string;
}

// ------------------------------------------------------------------ who answers

/** Answers whole Calls of one head. */
export interface UnaryHandler {
  /**
   * Takes a Call; `ticket` is the asker's name for it. `message` is a view that may pin much more: whoever
   * keeps it for long copies it. May be answered before this returns. Null: this one is to be opened.
   */
  handle(
    responder: UnaryResponder,
    callId: number,
    message: Uint8Array,
    timeoutMs: number | null,
    writeSequence: WriteSequence | null,
  ): UnaryServerCall | null;
  /** No more come with those asked before: to be called in the turn of the last `ask`. */
  flush(): void;
}

/** A Call as its handler has it. */
export interface UnaryServerCall {
  readonly callId: number;
  /** Bytes of its request, held until it is over. */
  readonly requestBytes: number;
  /** It was answered or cancelled. */
  readonly isFinished: boolean;
  /** Its client went away, or its time is up: stop work, answer nothing. */
  cancel(): void;
}

/** Is told how each Call ended that was not cancelled: once, by one of the two. */
export interface UnaryResponder {
  /** It ended well. Ownership of `message` passes on: never changed afterwards. */
  onResponse(call: UnaryServerCall, message: Uint8Array): void;
  onError(call: UnaryServerCall, code: StatusCode, text: string): void;
}

// ------------------------------------------------------------------ who asks

/** A Call that is sent whole, as whoever asks it has it; told once how it ended, by one of the two. */
export interface UnaryClientCall {
  readonly method: string;
  /** What it shares with other Calls: said once over a link, above all if it is the same object. */
  readonly metadata: Metadata;
  readonly writeSequence: WriteSequence | null;
  readonly timeoutMs: number | null;
  readonly request: Uint8Array;
  /** Belongs to the channel; 0: it has none. */
  callId: number;
  /** Belongs to the channel: it has left. */
  isSent: boolean;
  /** As `message` or `longMessage`, and `ended` of `ClientCallEvents` with OK. */
  onResponse(message: Uint8Array | LongMessage): void;
  onError(code: StatusCode, text: string, origin: EndOrigin): void;
}
