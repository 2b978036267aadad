/**
 * One connection to NATS. It creates the JetStream stream if necessary, reads its end and publishes
 * to it.
 */
import { ConclaveError } from '@conclave/base';
import {
  DiscardPolicy,
  type JetStreamClient,
  JetStreamApiError,
  type JetStreamManager,
  RetentionPolicy,
  StorageType,
  type StreamConfig,
  jetstream,
  jetstreamManager,
} from '@nats-io/jetstream';
import {
  type NatsConnection,
  connect,
  headers as newHeaders,
  millis,
  nanos,
} from '@nats-io/transport-node';
import { type FeedMessage, HEADERS_BYTES_MAX, readPosition } from './message.js';
import { accessOptions, hasDefaultToken } from './nats-access.js';
import type { FeedOptions } from './options.js';
import type { PublishExpectation, PublishResult, StreamTail } from './publish-session.js';

/** `refused` errors persist until an operator intervenes. */
export type FeedErrorCode = 'refused';

export interface NatsEvents {
  connected(server: string, usesDefaultToken: boolean): void;
  disconnected(): void;
  /** The connection is closed permanently. */
  closed(text: string): void;
}

export interface PreparedStream {
  readonly tail: StreamTail;
  readonly payloadBytesMax: number;
  /** The stream's maximum message age, or 0 for no limit. */
  readonly maxAgeMs: number;
}

/** A server that misses two pings is considered dead. */
const CONNECTION = Object.freeze({
  timeout: 2_000,
  maxReconnectAttempts: -1,
  reconnectTimeWait: 250,
  reconnectJitter: 250,
  pingInterval: 5_000,
  ignoreAuthErrorAbort: true,
});
const REQUEST_TIMEOUT_MS = 5_000;
const WRONG_LAST_ID = 10_070;
const WRONG_LAST_SEQUENCE = 10_071;
const STREAM_NOT_FOUND = 10_059;

function refused(text: string): ConclaveError<FeedErrorCode> {
  return new ConclaveError('refused', text);
}

export class NatsStream {
  readonly #options: FeedOptions;
  readonly #nc: NatsConnection;
  readonly #js: JetStreamClient;
  readonly #timeoutMs: number;
  #jsm: JetStreamManager | null = null;

  private constructor(
    options: FeedOptions,
    nc: NatsConnection,
    timeoutMs: number,
    events: NatsEvents,
  ) {
    this.#options = options;
    this.#nc = nc;
    this.#timeoutMs = timeoutMs;
    this.#js = jetstream(nc, { timeout: REQUEST_TIMEOUT_MS });
    this.#listen(events).catch((error: unknown) => events.closed(String(error)));
    void nc.closed().then((error) => {
      events.closed(error instanceof Error ? error.message : 'the connection was closed');
    });
  }

  /** Rejects if no server is reachable. */
  static async open(
    options: FeedOptions,
    name: string,
    timeoutMs: number,
    events: NatsEvents,
  ): Promise<NatsStream> {
    const nc = await connect({ ...CONNECTION, name, ...accessOptions(options) });
    const stream = new NatsStream(options, nc, timeoutMs, events);
    events.connected(nc.getServer(), hasDefaultToken(options));
    return stream;
  }

  async #listen(events: NatsEvents): Promise<void> {
    for await (const status of this.#nc.status()) {
      if (status.type === 'disconnect') events.disconnected();
      else if (status.type === 'reconnect')
        events.connected(this.#nc.getServer(), hasDefaultToken(this.#options));
    }
  }

  /**
   * Creates the stream if necessary, and reads its end. Throws `refused` if the stream is
   * unsuitable.
   */
  async prepare(cluster: string): Promise<PreparedStream> {
    const { stream, prefix } = this.#options;
    this.#jsm ??= await jetstreamManager(this.#nc, { timeout: REQUEST_TIMEOUT_MS });
    const { config, state } = await this.#infoOrAdd(this.#jsm);
    const errors = validateStream(config, prefix);
    if (errors.length > 0) {
      throw refused(
        `stream ${stream} cannot be used for the feed: ${errors.join('; ')}; ` +
          'reconfigure the stream, or set a different --feed-stream and --feed-prefix',
      );
    }
    const server = this.#nc.info?.max_payload ?? 1_048_576;
    const own = config.max_msg_size;
    const payloadBytesMax = own > 0 ? Math.min(server, own) : server;
    const maxAgeMs = millis(config.max_age);
    // This request can crash nats-server 2.9.10 if a new stream is empty.
    const last =
      state.messages === 0
        ? null
        : await this.#jsm.streams.getMessage(stream, { last_by_subj: `${prefix}.>` });
    if (last === null) {
      return { tail: emptyStreamTail(config, state.last_seq), payloadBytesMax, maxAgeMs };
    }
    const position = readPosition((name) => last.header.get(name));
    if (position === null) {
      throw refused(
        `message ${last.seq} of stream ${stream} (subject ${last.subject}) was not written by a ` +
          `change feed; delete it, and do not let other clients publish to ${prefix}.>`,
      );
    }
    if (position.cluster !== cluster) {
      throw refused(
        `stream ${stream} belongs to cluster ${position.cluster}, but this is cluster ${cluster}; ` +
          'set a different --feed-stream and --feed-prefix, or delete the stream',
      );
    }
    const lastSequence = Math.max(state.last_seq, last.seq);
    return { tail: { type: 'at', lastSequence, position }, payloadBytesMax, maxAgeMs };
  }

  async #infoOrAdd(jsm: JetStreamManager): ReturnType<JetStreamManager['streams']['info']> {
    const { stream, prefix, maxAgeMs, maxBytes, replicas } = this.#options;
    try {
      return await jsm.streams.info(stream);
    } catch (error) {
      if (!(error instanceof JetStreamApiError) || error.code !== STREAM_NOT_FOUND) throw error;
    }
    try {
      return await jsm.streams.add({
        name: stream,
        description: 'Conclave change feed',
        subjects: [`${prefix}.>`],
        retention: RetentionPolicy.Limits,
        storage: StorageType.File,
        discard: DiscardPolicy.Old,
        num_replicas: replicas,
        ...(maxAgeMs > 0 ? { max_age: nanos(maxAgeMs) } : {}),
        ...(maxBytes > 0 ? { max_bytes: maxBytes } : {}),
      });
    } catch (error) {
      if (!(error instanceof JetStreamApiError)) throw error;
      throw refused(`cannot create NATS stream ${stream} for ${prefix}.>: ${error.message}`);
    }
  }

  /** Messages are sent in call order. */
  publish(
    message: FeedMessage,
    expected: PublishExpectation,
    done: (result: PublishResult) => void,
  ): void {
    const headers = newHeaders();
    for (const [name, value] of message.headers) headers.append(name, value);
    const expect = {
      streamName: this.#options.stream,
      lastSequence: expected.lastSequence,
      ...(expected.lastId === null ? {} : { lastMsgID: expected.lastId }),
    };
    const options = { msgID: message.id, expect, headers, timeout: this.#timeoutMs };
    this.#js.publish(message.subject, message.payload, options).then(
      (ack) => done({ ok: true, sequence: ack.seq }),
      (error: unknown) => done(failureOf(error)),
    );
  }

  async close(): Promise<void> {
    await this.#nc.close();
  }
}

function failureOf(error: unknown): PublishResult {
  const text = error instanceof Error ? error.message : String(error);
  const code = error instanceof JetStreamApiError ? error.code : 0;
  const isFence = code === WRONG_LAST_ID || code === WRONG_LAST_SEQUENCE;
  return { ok: false, reason: isFence ? 'fenced' : 'failed', text };
}

/** `first_seq` is the sequence of the stream's first message, which defaults to 1. */
export function emptyStreamTail(
  config: Pick<StreamConfig, 'first_seq'>,
  lastSequence: number,
): StreamTail {
  const isNew = lastSequence < Math.max(1, config.first_seq || 1);
  return { type: isNew ? 'new' : 'emptied', lastSequence };
}

/** Returns the reasons why an existing stream cannot hold the feed. */
export function validateStream(config: StreamConfig, prefix: string): string[] {
  const errors: string[] = [];
  const subjects = config.subjects ?? [];
  if (subjects.length !== 1 || subjects[0] !== `${prefix}.>`) {
    errors.push(`its subjects are ${subjects.join(', ') || 'none'}, not ${prefix}.>`);
  }
  if (config.retention !== RetentionPolicy.Limits) {
    errors.push(`its retention policy is ${config.retention}, not limits`);
  }
  if (config.mirror !== undefined || (config.sources?.length ?? 0) > 0) {
    errors.push('it mirrors or sources another stream');
  }
  if (config.no_ack) errors.push('acknowledgements are disabled (no_ack)');
  if (config.sealed) errors.push('it is sealed');
  // Resuming requires the subjects, sequences and headers to be stored exactly as published.
  if (config.subject_transform !== undefined) {
    const { src, dest } = config.subject_transform;
    errors.push(`it transforms subjects (subject_transform ${src || '>'} to ${dest})`);
  }
  if ((config.subject_delete_marker_ttl ?? 0) > 0) {
    errors.push('it inserts delete markers (subject_delete_marker_ttl)');
  }
  if (config.allow_msg_counter) errors.push('it accepts only counter messages (allow_msg_counter)');
  if (config.discard_new_per_subject) {
    errors.push('it rejects new messages on existing subjects (discard_new_per_subject)');
  }
  if (config.max_msg_size > 0 && config.max_msg_size < HEADERS_BYTES_MAX) {
    const size = `${config.max_msg_size} bytes (max_msg_size)`;
    errors.push(
      `its message size limit is ${size}, but headers alone require ${HEADERS_BYTES_MAX}`,
    );
  }
  return errors;
}
