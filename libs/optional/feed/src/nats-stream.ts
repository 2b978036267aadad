/**
 * One connection to NATS. It creates the JetStream stream if necessary, reads its end and publishes
 * to it.
 */
import type { ByteString } from '@conclave/base';
import {
  AckPolicy,
  DeliverPolicy,
  DiscardPolicy,
  type JetStreamClient,
  JetStreamApiError,
  type JetStreamManager,
  RetentionPolicy,
  StorageType,
  type StreamConfig,
  type StreamInfo,
  jetstream,
  jetstreamManager,
} from '@nats-io/jetstream';
import { type NatsConnection, type Subscription, millis, nanos } from '@nats-io/transport-node';
import { FeedError, asFeedError } from './feed-status.js';
import {
  type FeedPosition,
  HEADERS_BYTES_MAX,
  Header,
  type HeaderReader,
  readPosition,
} from './message.js';
import { hasDefaultToken } from './nats-access.js';
import { type Connected, connectToNats } from './nats-connect.js';
import { NatsPipeline } from './nats-pipeline.js';
import type { FeedOptions } from './options.js';
import type { StreamTail } from './publish-session.js';
import { type StreamScope, encodeScope, mayBeSameStream } from './stream-scope.js';
import { GAP_TOKEN, STATE_TOKEN, unescapeKey } from './subject.js';

export interface NatsEvents {
  connected(server: string, usesDefaultToken: boolean): void;
  disconnected(): void;
  /** Attempts to reconnect fail with this error. */
  rejected(text: string): void;
  /** The connection is closed permanently. */
  closed(text: string): void;
}

export interface LastMessage {
  readonly position: FeedPosition;
  readonly header: HeaderReader;
  readonly payload: Uint8Array;
  /** The sequence of the last `gap` message in the stream, or 0. */
  readonly gapSequence: number;
}

export interface StreamFacts {
  readonly info: StreamInfo;
  readonly firstSequence: number;
  readonly lastSequence: number;
  readonly bytes: number;
  /** The retention limits, for comparison. */
  readonly limits: string;
  readonly isUnlimited: boolean;
  /** The end of the stream if it has no messages. */
  readonly emptyTail: StreamTail;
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
  noAsyncTraces: true,
});
const REQUEST_TIMEOUT_MS = 5_000;
const PRESENCE_TIMEOUT_MS = 1_000;
const DIAGNOSIS_INTERVAL_MS = 5_000;
const KEYS_PER_FETCH = 256;
const STREAM_NOT_FOUND = 10_059;

/** The error persists until an operator intervenes. */
function refused(text: string): FeedError {
  return new FeedError('refused', text);
}

/** The client discards TLS and network errors while it reconnects, so this dials each server once. */
async function dialEach(options: FeedOptions): Promise<{ errors: string; working: Connected[] }> {
  const once = { timeout: CONNECTION.timeout, reconnect: false, ignoreClusterUpdates: true };
  const errors = new Set<string>();
  const working: Connected[] = [];
  await Promise.all(
    options.servers.map(async (server) => {
      try {
        const connected = await connectToNats(options, { ...once, servers: server });
        working.push(connected);
        await connected.nc.close();
      } catch (error) {
        errors.add(asFeedError(error).message);
      }
    }),
  );
  return { errors: [...errors].sort().join('; '), working };
}

export class NatsStream {
  readonly #options: FeedOptions;
  readonly #nc: NatsConnection;
  readonly #js: JetStreamClient;
  readonly pipeline: NatsPipeline;
  readonly #jsm: JetStreamManager;
  #presence: Subscription | null = null;

  private constructor(
    options: FeedOptions,
    { nc, isHandshakeFirst }: Connected,
    jsm: JetStreamManager,
    timeoutMs: number,
    events: NatsEvents,
  ) {
    this.#options = options;
    this.#nc = nc;
    this.#jsm = jsm;
    this.pipeline = new NatsPipeline(nc, options.stream, timeoutMs);
    this.#js = jetstream(nc, { timeout: REQUEST_TIMEOUT_MS });
    this.#listen(events, isHandshakeFirst).catch((error: unknown) => events.closed(String(error)));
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
    const connected = await connectToNats(options, { ...CONNECTION, name });
    const { nc } = connected;
    const jsm = await jetstreamManager(nc, { timeout: REQUEST_TIMEOUT_MS, checkAPI: false });
    const stream = new NatsStream(options, connected, jsm, timeoutMs, events);
    events.connected(nc.getServer(), hasDefaultToken(options));
    return stream;
  }

  async #listen(events: NatsEvents, isHandshakeFirst: boolean): Promise<void> {
    let attempts = 0;
    let nextDiagnosisMs = 0;
    for await (const { type } of this.#nc.status()) {
      if (type === 'disconnect') events.disconnected();
      else if (type === 'reconnect') {
        attempts = 0;
        events.connected(this.#nc.getServer(), hasDefaultToken(this.#options));
      } else if (
        type === 'reconnecting' &&
        ++attempts > 1 &&
        performance.now() >= nextDiagnosisMs
      ) {
        nextDiagnosisMs = performance.now() + DIAGNOSIS_INTERVAL_MS;
        void dialEach(this.#options).then(async ({ errors, working }) => {
          if (attempts === 0 || this.#nc.isClosed()) return;
          // The servers have changed `handshake_first`, which requires a new connection.
          if (working.some((one) => one.isHandshakeFirst !== isHandshakeFirst)) await this.close();
          else if (errors !== '') events.rejected(errors);
        });
      }
    }
  }

  /** Every user that can make requests may subscribe to inboxes. */
  get #presenceSubject(): string {
    return `_INBOX.conclave-feed.${this.#options.stream}`;
  }

  get #scope(): StreamScope {
    // The client's type lacks this field of the server's greeting.
    const info = this.#nc.info as { readonly domain?: string } | undefined;
    return { prefix: this.#options.prefix, domain: info?.domain ?? '' };
  }

  /** Responds to `hasOtherPublisher` for the same stream, whenever `confirmClaim` succeeds. */
  announcePublisher(confirmClaim: () => Promise<unknown>): void {
    this.withdrawPublisher();
    let isConfirming = false;
    this.#presence = this.#nc.subscribe(this.#presenceSubject, {
      callback: (error, request) => {
        if (error !== null || isConfirming || !mayBeSameStream(this.#scope, request.string()))
          return;
        isConfirming = true;
        void confirmClaim()
          .then(() => request.respond(encodeScope(this.#scope)))
          .catch(() => undefined)
          .finally(() => (isConfirming = false));
      },
    });
  }

  withdrawPublisher(): void {
    this.#presence?.unsubscribe();
    this.#presence = null;
  }

  /** False proves nothing. */
  async hasOtherPublisher(): Promise<boolean> {
    this.withdrawPublisher();
    const options = { timeout: PRESENCE_TIMEOUT_MS };
    return this.#nc.request(this.#presenceSubject, encodeScope(this.#scope), options).then(
      () => true,
      () => false,
    );
  }

  /** Throws `refused` if the stream is unsuitable. */
  async inspect(mayCreate: boolean): Promise<StreamFacts> {
    const { stream, prefix } = this.#options;
    const info = await (mayCreate ? this.#infoOrAdd(this.#jsm) : this.#jsm.streams.info(stream));
    const { config, state, cluster } = info;
    // Without a leader, any replica may respond.
    if (config.num_replicas > 1 && !cluster?.leader)
      throw new Error(`stream ${stream} has no leader`);
    const errors = validateStream(config, prefix);
    if (errors.length > 0) {
      throw refused(
        `stream ${stream} cannot be used for the feed: ${errors.join('; ')}; ` +
          'reconfigure the stream, or set a different --feed-stream and --feed-prefix',
      );
    }
    const server = this.#nc.info?.max_payload ?? 1_048_576;
    const own = config.max_msg_size;
    const limits = [config.max_bytes, config.max_age, config.max_msgs, config.max_msgs_per_subject];
    return {
      info,
      firstSequence: state.first_seq,
      lastSequence: state.last_seq,
      bytes: state.bytes,
      limits: limits.join(),
      isUnlimited: limits.every((limit) => limit <= 0),
      emptyTail: emptyStreamTail(config, state.last_seq),
      payloadBytesMax: own > 0 ? Math.min(server, own) : server,
      maxAgeMs: millis(config.max_age),
    };
  }

  /**
   * Returns the used fraction of the nearest limit at which NATS rejects messages. A client cannot read
   * the server's own limit, so `--feed-stream-max-bytes` stands for it.
   */
  async storageUsage({ info: { config, state } }: StreamFacts): Promise<number> {
    const ratio = (used: number, limit: number): number => (limit > 0 ? used / limit : 0);
    const own =
      config.discard === DiscardPolicy.New
        ? Math.max(ratio(state.bytes, config.max_bytes), ratio(state.messages, config.max_msgs))
        : 0;
    if (config.max_bytes > 0) return own;
    // This request needs the leader of the NATS cluster, which publishing does not.
    const account = await this.#jsm.getAccountInfo().catch(() => null);
    const tier = account?.tiers?.[`R${config.num_replicas}` as 'R1'] ?? account;
    const shared = tier === null ? 0 : ratio(tier.storage, tier.limits.max_storage);
    return Math.max(own, shared, ratio(state.bytes, this.#options.maxBytes));
  }

  /** Returns the message at which the stream ended when it was inspected. */
  async lastMessage({ info: { state } }: StreamFacts): Promise<LastMessage | null> {
    const { stream, prefix } = this.#options;
    // A request for a message can crash nats-server 2.9.10 if a new stream is empty.
    if (state.messages === 0) return null;
    const { streams } = this.#jsm;
    let last = await streams.getMessage(stream, { seq: state.last_seq });
    if (state.num_deleted > 0)
      last ??= await streams.getMessage(stream, { last_by_subj: `${prefix}.>` });
    if (last === null)
      throw new Error(`stream ${stream} lacks its last message, ${state.last_seq}`);
    const header = last.header.get.bind(last.header);
    const position = readPosition(header);
    if (position === null) {
      throw refused(
        `message ${last.seq} of stream ${stream} (subject ${last.subject}) was not written by a ` +
          `change feed; delete it, and do not let other clients publish to ${prefix}.>`,
      );
    }
    return { position, header, payload: last.data, gapSequence: await this.#sequenceOf(GAP_TOKEN) };
  }

  /** Reports whether the stream contains a complete state, and no `gap` message after its beginning. */
  async hasState({ info }: StreamFacts): Promise<boolean> {
    if (info.state.messages === 0) return false;
    const [gap, begin, end] = await Promise.all([
      this.#sequenceOf(GAP_TOKEN),
      this.#sequenceOf(`${STATE_TOKEN}.begin`),
      this.#sequenceOf(`${STATE_TOKEN}.end`),
    ]);
    return gap < begin && begin < end;
  }

  async #sequenceOf(token: string): Promise<number> {
    const { stream, prefix } = this.#options;
    const last = await this.#jsm.streams.getMessage(stream, { last_by_subj: `${prefix}.${token}` });
    return last?.seq ?? 0;
  }

  /** Yields the keys whose last message is a put. The stream must end with the beginning of a state. */
  async *liveKeys(): AsyncGenerator<ByteString[]> {
    const { stream, prefix } = this.#options;
    const end = await this.#sequenceOf(`${STATE_TOKEN}.begin`);
    const info = await this.#jsm.consumers.add(stream, {
      deliver_policy: DeliverPolicy.LastPerSubject,
      filter_subject: `${prefix}.>`,
      ack_policy: AckPolicy.None,
      headers_only: true,
      mem_storage: true,
      inactive_threshold: nanos(60_000),
    });
    const consumer = this.#js.consumers.getConsumerFromInfo(info);
    try {
      for (let received = 0, sequence = 0; sequence < end;) {
        const before = received;
        const keys: ByteString[] = [];
        const batch = await consumer.fetch({
          max_messages: KEYS_PER_FETCH,
          expires: REQUEST_TIMEOUT_MS,
        });
        for await (const { headers, seq, info: delivery } of batch) {
          if (delivery.deliverySequence !== ++received) throw new Error('NATS skipped a message');
          sequence = seq;
          if (sequence >= end) break;
          const key = headers?.get(Header.TYPE) === 'put' && unescapeKey(headers.get(Header.KEY));
          if (key) keys.push(key);
        }
        if (received === before) throw new Error(`cannot read the keys of stream ${stream}`);
        yield keys;
      }
    } finally {
      consumer.delete().catch(() => undefined);
    }
  }

  async #infoOrAdd(jsm: JetStreamManager): Promise<StreamInfo> {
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
      if (!(error instanceof JetStreamApiError) || error.status === 503) throw error;
      throw refused(`cannot create NATS stream ${stream} for ${prefix}.>: ${error.message}`);
    }
  }

  async close(): Promise<void> {
    await this.#nc.close();
  }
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
