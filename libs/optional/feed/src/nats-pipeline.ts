/**
 * Publishes messages to JetStream in order, and matches their acknowledgements. The client's own method
 * creates a timer and several promises for each message, which limits the rate.
 */
import { NumberMap } from '@conclave/base';
import { type Msg, MsgHdrsImpl, type NatsConnection, createInbox } from '@nats-io/transport-node';
import { asFeedError } from './feed-status.js';
import type { FeedMessage } from './message.js';
import type { PublishFailure, PublishResult } from './publish-session.js';

/** By JetStream's error code. */
const FAILURES: Readonly<Record<number, PublishFailure>> = {
  10_002: 'full', // resource limits exceeded for account
  10_023: 'full', // insufficient resources
  10_047: 'full', // insufficient storage resources
  10_071: 'fenced', // wrong last sequence
  10_077: 'full', // storing failed, as at a limit with the discard policy `new`
  10_158: 'duplicate', // duplicate message ID is in process
};

interface Acknowledgement {
  readonly seq?: number;
  readonly duplicate?: boolean;
  readonly error?: { readonly err_code: number; readonly description: string };
}

type Done = (result: PublishResult) => void;

export class NatsPipeline {
  readonly #nc: NatsConnection;
  readonly #stream: string;
  readonly #inbox = `${createInbox()}.`;
  readonly #pending = new NumberMap<Done>();
  #sent = 0;

  /** A message without an acknowledgement fails after between one and two times `timeoutMs`. */
  constructor(nc: NatsConnection, stream: string, timeoutMs: number) {
    this.#nc = nc;
    this.#stream = stream;
    nc.subscribe(`${this.#inbox}*`, {
      callback: (error, reply) => {
        if (error === null)
          this.#settle(Number(reply.subject.slice(this.#inbox.length)), resultOf(reply));
      },
    });
    let [expired, expiring] = [0, 0];
    const timeout = failure('NATS did not acknowledge a message in time');
    const timer = setInterval(() => {
      while (expired < expiring) this.#settle(expired++, timeout);
      expiring = this.#sent;
    }, timeoutMs).unref();
    void nc.closed().then(() => clearInterval(timer));
  }

  /** Calls `done` asynchronously. */
  publish(message: FeedMessage, lastSequence: number, done: Done): void {
    // Never expect a message ID. Each replica checks it against its own memory, so the replicas diverge.
    const record: Record<string, string[]> = {
      'Nats-Msg-Id': [message.id],
      'Nats-Expected-Stream': [this.#stream],
      'Nats-Expected-Last-Sequence': [`${lastSequence}`],
    };
    for (const [name, value] of message.headers) record[name] = [value];
    // `append` searches all earlier headers, and validates values that are already escaped.
    const headers = MsgHdrsImpl.fromRecord(record);
    const number = this.#sent++;
    this.#pending.set(number, done);
    try {
      this.#nc.publish(message.subject, message.payload, { headers, reply: this.#inbox + number });
    } catch (error) {
      queueMicrotask(() => this.#settle(number, failure(asFeedError(error).message)));
    }
  }

  #settle(number: number, result: PublishResult): void {
    const done = Number.isSafeInteger(number) ? this.#pending.get(number) : undefined;
    if (done === undefined) return;
    this.#pending.delete(number);
    done(result);
  }
}

function failure(text: string, reason: PublishFailure = 'failed'): PublishResult {
  return { ok: false, reason, text };
}

function resultOf(reply: Msg): PublishResult {
  if (reply.data.length === 0) return failure('the stream does not exist or has no leader');
  try {
    const { seq, duplicate, error } = reply.json<Acknowledgement>();
    if (error !== undefined) return failure(error.description, FAILURES[error.err_code]);
    if (seq !== undefined) return { ok: true, sequence: seq, isDuplicate: duplicate === true };
  } catch {
    // Another subscriber of the subject has responded.
  }
  return failure('the response is not an acknowledgement of JetStream');
}
