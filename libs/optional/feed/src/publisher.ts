/**
 * Performs the I/O of one `PublishSession`: it checks the stream, starts the session at its end, and
 * inspects it periodically, so that a failure is noticed even if no key changes.
 */
import { createHash } from 'node:crypto';
import {
  type ByteString,
  type CallHandler,
  type FeedStopReason,
  type Probe,
  prefixEnd,
} from '@conclave/base';
import type { TimelineSummary } from '@conclave/wire';
import { FeedError, asFeedError } from './feed-status.js';
import type { FeedStore } from './feed-store.js';
import type { FeedItem, FeedMessage } from './message.js';
import type { NatsStream, StreamFacts } from './nats-stream.js';
import { FEED_LIMITS, type FeedOptions, RESERVED_PREFIX } from './options.js';
import {
  PublishSession,
  type SessionEnd,
  type SessionOptions,
  type SessionPorts,
  type StreamTail,
} from './publish-session.js';
import { readState } from './state-reader.js';
import { type KeyRange, StoreWatch } from './store-calls.js';
import {
  type FeedTimeline,
  OTHER_OWNER,
  type OwnershipFacts,
  checkLastMessage,
  checkRecord,
  continuityOf,
  foreignStream,
  recordOf,
  siteOf,
  sourceOf,
} from './stream-ownership.js';

export interface FeedPorts {
  readonly handler: CallHandler;
  readonly probe: Probe;
  /** A monotonic clock. */
  readonly nowMs: () => number;
  /** Identifies this process in the claim and to NATS. */
  readonly name: string;
  readonly timeline?: FeedTimeline;
  /** On a gateway, the timeline that it serves. */
  readonly served?: () => TimelineSummary | null;
  /**
   * On a member, the revision that it has applied, or null without a leader. The feed rests while that
   * does not change.
   */
  readonly localRevision?: () => number | null;
  /** See `OwnershipFacts`. */
  readonly formerPeerUrl?: string | undefined;
}

export interface PublisherPorts extends FeedPorts {
  readonly nats: NatsStream;
  readonly store: FeedStore;
  /** See `SessionOptions`. */
  readonly idSuffix: string;
  /** Called once. `why` is null if no session was started. */
  ended(why: SessionEnd | null, error: FeedError): void;
}

const STOP_REASONS: Partial<Record<SessionEnd, FeedStopReason>> = { full: 'full', watch: 'store' };

export class Publisher {
  readonly #options: FeedOptions;
  readonly #ports: PublisherPorts;
  readonly #range: KeyRange;
  #session: PublishSession | null = null;
  #watch: StoreWatch | null = null;
  /** Continues reading the state after backpressure. */
  #resumeState: (() => void) | null = null;
  #site = '';
  #nextProgressMs = 0;
  #nextInspectionMs = 0;
  #isInspecting = false;
  /** A state was completed after the last inspection began. */
  #isStateNew = false;
  /** The stream's limits, if they have removed the beginning of a state before its end. */
  #insufficientLimits: string | null = null;
  #isEnded = false;

  constructor(options: FeedOptions, ports: PublisherPorts) {
    this.#options = options;
    this.#ports = ports;
    this.#range = { lo: options.keyPrefix || '\0', hi: prefixEnd(options.keyPrefix) ?? '\0' };
    this.#run(this.#start());
  }

  get session(): PublishSession | null {
    return this.#session;
  }

  tick(): void {
    const session = this.#session;
    if (session === null || this.#isEnded) return;
    const now = this.#ports.nowMs();
    if (now >= this.#nextProgressMs) {
      this.#nextProgressMs = now + FEED_LIMITS.progressMs;
      this.#watch?.requestProgress();
    }
    if (now >= this.#nextInspectionMs && !this.#isInspecting) {
      this.#nextInspectionMs = now + FEED_LIMITS.inspectionMs;
      this.#isInspecting = true;
      this.#run(this.#inspect(session).finally(() => (this.#isInspecting = false)));
    }
    session.tick();
  }

  end(why: SessionEnd, error: FeedError): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#session?.end(why, error.message);
    this.#watch?.close();
    this.#resumeState?.();
    this.#ports.ended(this.#session === null && why !== 'stopped' ? null : why, error);
  }

  #run(task: Promise<unknown>): void {
    task.catch((error: unknown) => this.end('failed', asFeedError(error)));
  }

  async #readOwnership(): Promise<OwnershipFacts> {
    const { store, timeline } = this.#ports;
    const [membership, record] = await Promise.all([store.membership(), store.readOwner()]);
    this.#site = siteOf(membership.members);
    const { stream, servers } = this.#options;
    return {
      ...membership,
      record,
      timeline,
      served: this.#ports.served?.(),
      stream,
      servers,
      formerPeerUrl: this.#ports.formerPeerUrl,
    };
  }

  async #start(): Promise<void> {
    const { nats, store, probe, timeline, served, idSuffix } = this.#ports;
    const facts = await this.#readOwnership();
    checkRecord(facts);
    if (await this.#ports.nats.hasOtherPublisher()) {
      // Without the record, this cluster would take the stream when the other one restarts.
      await store.writeOwner(OTHER_OWNER);
      throw foreignStream(facts, 'it was found publishing');
    }
    const stream = await nats.inspect(true);
    const [tail, storeRevision] = await this.#readTail(facts, stream);
    const needsState = this.#options.publishesState && !(await nats.hasState(stream));
    if (this.#isEnded) return;
    const record = recordOf(facts);
    const written = needsState || record !== facts.record ? await store.writeOwner(record) : 0;
    if (this.#isEnded) return;
    nats.announcePublisher(() => store.confirmClaim());
    const options: SessionOptions = {
      ...FEED_LIMITS,
      reservedPrefix: RESERVED_PREFIX,
      cluster: facts.cluster,
      prefix: this.#options.prefix,
      payloadBytesMax: stream.payloadBytesMax,
      digest: digestOf,
      source: () => sourceOf(this.#site, timeline, served?.()),
      // A stream with an age limit must never lose its last message.
      markIntervalMs: Math.min(FEED_LIMITS.markIntervalMs, stream.maxAgeMs / 3 || Infinity),
      marksWhenIdle: stream.maxAgeMs > 0,
      stateRevision: needsState ? written : 0,
      idSuffix,
    };
    probe.log('info', 'feed: started publishing', {
      stream: facts.stream,
      'last-sequence': tail.lastSequence,
      'last-revision': tail.type === 'at' ? tail.position.revision : 0,
      'store-revision': storeRevision,
    });
    this.#session = new PublishSession(options, tail, storeRevision, this.#sessionPorts());
    this.#session.start();
  }

  async #readTail(facts: OwnershipFacts, stream: StreamFacts): Promise<[StreamTail, number]> {
    const { nats, store } = this.#ports;
    const last = await nats.lastMessage(stream);
    const storeRevision = await store.confirmClaim();
    if (last === null) return [stream.emptyTail, storeRevision];
    checkLastMessage(facts, last);
    const continuity = await continuityOf(facts, last, store, storeRevision);
    const { position, gapSequence } = last;
    const { lastSequence } = stream;
    return [{ type: 'at', lastSequence, position, gapSequence, continuity }, storeRevision];
  }

  #sessionPorts(): SessionPorts {
    const { nats, store, nowMs } = this.#ports;
    return {
      nowMs,
      publish: (message, lastSequence, done) => nats.pipeline.publish(message, lastSequence, done),
      confirmClaim: (done) => this.#run(store.confirmClaim().then(done)),
      watch: (startRevision) => this.#openWatch(startRevision),
      readState: (revision) => this.#run(this.#readState(revision)),
      resumeInput: () => (this.#watch === null ? this.#resumeState?.() : this.#watch.resume()),
      published: (message, item) => this.#published(message, item),
      ended: (why, text) => this.end(why, new FeedError(STOP_REASONS[why] ?? 'unavailable', text)),
    };
  }

  #openWatch(startRevision: number | null): void {
    this.#watch?.close();
    this.#watch = null;
    if (startRevision === null || this.#session === null) return;
    // Assign before starting, because the watch may call back synchronously.
    this.#watch = new StoreWatch(this.#ports.handler, this.#range, startRevision, this.#session);
    this.#nextProgressMs = 0;
    this.#watch.start();
  }

  async #readState(revision: number): Promise<void> {
    const { nats, store } = this.#ports;
    for await (const page of readState(store, nats.liveKeys(), this.#range, revision)) {
      if (this.#isEnded) return;
      if (this.#session?.changes(page, true) === false)
        await new Promise<void>((resolve) => (this.#resumeState = resolve));
    }
    this.#session?.stateEnd();
  }

  async #inspect(session: PublishSession): Promise<void> {
    const { nats, store, probe } = this.#ports;
    const { storedSequence, isStatePending } = session;
    const stream = await nats.inspect(false);
    if (stream.lastSequence < storedSequence || stream.lastSequence > session.sentSequence) {
      const text = `the stream ends at sequence ${stream.lastSequence}, expected ${storedSequence}`;
      return session.end('fenced', text);
    }
    const usage = await nats.storageUsage(stream);
    if (this.#isEnded) return;
    probe.gauge('conclave_feed_stream_bytes', stream.bytes);
    probe.gauge('conclave_feed_stream_unlimited', Number(stream.isUnlimited));
    probe.gauge('conclave_feed_storage_used_ratio', usage);
    if (this.#options.publishesState && !isStatePending) await this.#inspectState(session, stream);
    const facts = await this.#readOwnership();
    // A store that is out of space rejects this write, but its deletions must still be published.
    if (facts.record !== recordOf(facts) && !this.#isEnded)
      await store.writeOwner(recordOf(facts)).catch(() => undefined);
  }

  /** The next session publishes a state, unless that would only displace the previous one. */
  async #inspectState(session: PublishSession, stream: StreamFacts): Promise<void> {
    const isNew = this.#isStateNew;
    this.#isStateNew = false;
    const isMissing = !(await this.#ports.nats.hasState(stream));
    if (this.#isEnded) return;
    if (isNew && isMissing && stream.firstSequence > session.stateSequence)
      this.#insufficientLimits = stream.limits;
    const isTooLarge = this.#insufficientLimits === stream.limits;
    this.#ports.probe.gauge('conclave_feed_state_too_large', Number(isTooLarge));
    if (isMissing && !isTooLarge) session.finish();
  }

  #published(message: FeedMessage, item: FeedItem): void {
    const { probe } = this.#ports;
    probe.count('conclave_feed_published_total', 1, { type: message.type });
    if (message.omitted) {
      probe.count('conclave_feed_omitted_total');
      probe.log('warn', 'feed: key or value exceeds the NATS message size limit and was omitted', {
        id: message.id,
      });
    }
    if (item.type === 'mark' && item.state === 'end') {
      probe.log('info', 'feed: published the state', { revision: item.revision });
      this.#isStateNew = true;
      this.#nextInspectionMs = 0;
    }
    if (item.type !== 'gap') return;
    probe.log('warn', 'feed: published a gap message; consumers must resynchronize', {
      'from-revision': item.from,
      'to-revision': item.to,
    });
    this.#nextInspectionMs = 0;
  }
}

/** Identifies a key that is too long for a subject. */
function digestOf(key: ByteString): string {
  return createHash('sha256').update(Buffer.from(key, 'latin1')).digest('hex');
}
