/**
 * Coordinates the claim, the NATS connection and the publishing sessions.
 *
 *     connect -> campaign -> read the end of the stream -> session -> read the end again -> ...
 *
 * The feed is an ordinary watcher, so the store never waits for it. While NATS is unavailable, it
 * buffers nothing and later resumes from the store's history.
 *
 * Invariants: a session exists only while the claim is held and NATS is connected. Callbacks from
 * an earlier session are ignored (`#generation`).
 */
import { createHash } from 'node:crypto';
import {
  type ByteString,
  type CallHandler,
  ConclaveError,
  type Probe,
  backoffMs,
  encodeUtf8,
  hexId,
  prefixEnd,
} from '@conclave/base';
import { KvService, RangeRequest, RangeResponse } from '@conclave/wire';
import { PublisherClaim } from './claim.js';
import type { FeedChange, FeedItem, FeedMessage } from './message.js';
import type { NatsStream, PreparedStream } from './nats-stream.js';
import { FEED_LIMITS, type FeedOptions, RESERVED_PREFIX } from './options.js';
import { PublishSession, type SessionEnd, type SessionOptions } from './publish-session.js';
import { StoreWatch, callStore } from './store-calls.js';

export interface FeedPorts {
  readonly handler: CallHandler;
  readonly probe: Probe;
  /** A monotonic clock. */
  readonly nowMs: () => number;
  /** Identifies this process in the claim and to NATS. */
  readonly name: string;
}

const READ_MS = 5_000;
/** Limits how long resigning can delay shutdown. */
const STOP_MS_MAX = 400;

/** Identifies a key that is too long for a subject. */
function digestOf(key: ByteString): string {
  return createHash('sha256').update(Buffer.from(key, 'latin1')).digest('hex');
}

function errorText(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.message || error.name;
}

export class Feed {
  readonly #options: FeedOptions;
  readonly #ports: FeedPorts;
  readonly #claim: PublisherClaim;
  readonly #claimKey: Uint8Array;
  readonly #timer: NodeJS.Timeout;
  #nats: NatsStream | null = null;
  #connected = false;
  #connecting = false;
  #downSinceMs: number;
  #nextConnectMs = 0;
  #connectFailures = 0;
  #session: PublishSession | null = null;
  #watch: StoreWatch | null = null;
  /** The end of the stream is being read. */
  #preparing = false;
  /** Incremented when a session starts or ends, which invalidates pending callbacks. */
  #generation = 0;
  #failures = 0;
  #nextSessionMs = 0;
  #nextProgressMs = 0;
  #storeRevision = 0;
  #cluster = 0n;
  /** The revision up to which this process has seen the stream to be complete. */
  #covered = 0;
  #lastWarning = '';
  #stopped = false;

  constructor(options: FeedOptions, ports: FeedPorts) {
    this.#options = options;
    this.#ports = ports;
    this.#downSinceMs = ports.nowMs();
    const timeoutMs = Math.min(2_000, (options.leaseTtlS * 1_000) / 3);
    const key = `${RESERVED_PREFIX}feed/${options.stream}`;
    this.#claimKey = encodeUtf8(key);
    this.#claim = new PublisherClaim(
      {
        key,
        owner: ports.name,
        ttlS: options.leaseTtlS,
        pollMs: FEED_LIMITS.pollMs,
      },
      {
        nowMs: ports.nowMs,
        call: (method, request, done) => callStore(ports.handler, method, request, timeoutMs, done),
        won: () => this.#won(),
        lost: (why) => this.#lost(why),
        observed: (owner, revision, cluster) => this.#observed(owner, revision, cluster),
      },
    );
    const { probe } = ports;
    probe.gauge('conclave_feed_active', 0);
    probe.gauge('conclave_feed_connected', 0);
    probe.gauge('conclave_feed_lag_revisions', 0);
    this.#timer = setInterval(() => this.#tick(), FEED_LIMITS.tickMs);
    this.#timer.unref();
  }

  /** Releases the claim, so that another process takes over immediately. Takes a bounded time. */
  async stop(): Promise<void> {
    if (this.#stopped) return;
    this.#stopped = true;
    clearInterval(this.#timer);
    this.#endSession('stopped', 'the feed is shutting down');
    await new Promise<void>((resolve) => {
      setTimeout(resolve, STOP_MS_MAX);
      this.#claim.resign(resolve);
    });
    const nats = this.#nats;
    this.#nats = null;
    await nats?.close();
  }

  #tick(): void {
    const now = this.#ports.nowMs();
    // This must come first, because the claim may have expired while the process was paused.
    this.#claim.tick();
    if (this.#nats === null) void this.#connect(now);
    const downMs = this.#connected ? 0 : now - this.#downSinceMs;
    if (this.#connected) this.#claim.campaign();
    else if (downMs > this.#options.leaseTtlS * 1_000 && this.#claim.isHeld) {
      this.#claim.resign(() => undefined);
    }
    if (this.#session !== null) {
      this.#session.tick();
      if (now >= this.#nextProgressMs) {
        this.#nextProgressMs = now + FEED_LIMITS.progressMs;
        this.#watch?.requestProgress();
      }
    } else if (now >= this.#nextSessionMs) void this.#beginSession();
    this.#report();
  }

  #report(): void {
    const { probe } = this.#ports;
    if (this.#session !== null) this.#covered = this.#session.coveredRevision;
    const lag = this.#covered === 0 ? 0 : Math.max(0, this.#storeRevision - this.#covered);
    probe.gauge('conclave_feed_lag_revisions', lag);
    probe.gauge('conclave_feed_revision', this.#covered);
  }

  /** Suppresses consecutive duplicates. */
  #warnOnce(message: string, text: string): void {
    if (this.#lastWarning === message + text) return;
    this.#lastWarning = message + text;
    this.#ports.probe.log('warn', message, { stream: this.#options.stream, error: text });
  }

  // NATS connection

  async #connect(now: number): Promise<void> {
    if (this.#connecting || now < this.#nextConnectMs || this.#stopped) return;
    this.#connecting = true;
    const { name } = this.#ports;
    let opened: NatsStream | null = null;
    try {
      // The NATS client is large, so it is loaded only if a feed is configured.
      const { NatsStream } = await import('./nats-stream.js');
      opened = await NatsStream.open(this.#options, name, FEED_LIMITS.publishTimeoutMs, {
        connected: (server, usesDefaultToken) => this.#natsUp(server, usesDefaultToken),
        disconnected: () => this.#natsDown('the connection to NATS was lost'),
        closed: (text) => {
          // A newer connection may have replaced this one.
          if (opened !== null && this.#nats === opened) this.#nats = null;
          this.#natsDown(text);
        },
      });
      this.#connectFailures = 0;
      if (this.#stopped) void opened.close();
      else this.#nats = opened;
    } catch (error) {
      this.#warnOnce('feed: cannot connect to NATS; retrying', errorText(error));
      this.#nextConnectMs = this.#ports.nowMs() + retryDelayMs(this.#connectFailures++);
    }
    this.#connecting = false;
  }

  #natsUp(server: string, usesDefaultToken: boolean): void {
    if (this.#stopped) return;
    this.#connected = true;
    this.#lastWarning = '';
    this.#nextSessionMs = 0;
    this.#ports.probe.gauge('conclave_feed_connected', 1);
    this.#ports.probe.gauge('conclave_feed_default_token', Number(usesDefaultToken));
    this.#ports.probe.count('conclave_feed_connections_total');
    this.#ports.probe.log('info', 'feed: connected to NATS', { server });
  }

  #natsDown(text: string): void {
    if (!this.#connected || this.#stopped) return;
    this.#connected = false;
    this.#downSinceMs = this.#ports.nowMs();
    this.#ports.probe.gauge('conclave_feed_connected', 0);
    this.#ports.probe.log(
      'warn',
      'feed: disconnected from NATS; publishing resumes after reconnecting',
      { error: text },
    );
    this.#endSession('failed', text);
  }

  // Claim

  #observed(owner: string | null, revision: number, cluster: bigint): void {
    if (revision > this.#storeRevision) this.#storeRevision = revision;
    this.#cluster = cluster;
    // Another process is the publisher, and reports its own progress.
    if (owner !== null && owner !== this.#ports.name) this.#covered = 0;
  }

  #won(): void {
    this.#ports.probe.gauge('conclave_feed_active', 1);
    this.#ports.probe.log('info', 'feed: became the publisher', {
      stream: this.#options.stream,
    });
    this.#nextSessionMs = 0;
    void this.#beginSession();
  }

  #lost(why: string): void {
    this.#ports.probe.gauge('conclave_feed_active', 0);
    this.#ports.probe.log('info', 'feed: no longer the publisher', { reason: why });
    this.#endSession('stopped', why);
  }

  // Sessions

  async #beginSession(): Promise<void> {
    const nats = this.#nats;
    if (this.#session !== null || this.#preparing || this.#stopped) return;
    if (!this.#connected || nats === null || !this.#claim.isHeld || this.#cluster === 0n) return;
    this.#preparing = true;
    const generation = ++this.#generation;
    try {
      const prepared = await nats.prepare(hexId(this.#cluster));
      const storeRevision = await this.#readRevision();
      this.#preparing = false;
      if (generation !== this.#generation || !this.#claim.isHeld || !this.#connected) return;
      checkNotAhead(prepared, storeRevision, this.#options.stream);
      this.#startSession(nats, prepared, storeRevision, generation);
    } catch (error) {
      this.#preparing = false;
      const isRefused = error instanceof ConclaveError && error.code === 'refused';
      this.#warnOnce(
        isRefused
          ? 'feed: cannot use the stream; publishing is suspended'
          : 'feed: cannot read the stream',
        errorText(error),
      );
      const wait = isRefused ? FEED_LIMITS.refusedRetryMs : retryDelayMs(this.#failures++);
      this.#nextSessionMs = this.#ports.nowMs() + wait;
    }
  }

  /** Reads the store's current revision linearizably. */
  #readRevision(): Promise<number> {
    const request = RangeRequest.encode({ ...RangeRequest.create(), key: this.#claimKey });
    return new Promise((resolve, reject) => {
      callStore(
        this.#ports.handler,
        KvService.range.path,
        request,
        READ_MS,
        (_code, message, response) => {
          const header = response === null ? null : RangeResponse.decode(response).header;
          if (header !== null) resolve(header.revision);
          else reject(new Error(`cannot read the current revision: ${message}`));
        },
      );
    });
  }

  #startSession(
    nats: NatsStream,
    prepared: PreparedStream,
    storeRevision: number,
    generation: number,
  ): void {
    const { tail, payloadBytesMax, maxAgeMs } = prepared;
    const { probe, nowMs } = this.#ports;
    const options: SessionOptions = {
      ...FEED_LIMITS,
      reservedPrefix: RESERVED_PREFIX,
      cluster: this.#cluster,
      prefix: this.#options.prefix,
      payloadBytesMax,
      digest: digestOf,
      markIntervalMs: markIntervalMs(maxAgeMs),
      marksWhenIdle: maxAgeMs > 0,
    };
    const session = new PublishSession(options, tail, storeRevision, {
      nowMs,
      publish: (message, expected, done) => nats.publish(message, expected, done),
      watch: (startRevision) => {
        if (generation === this.#generation) this.#openWatch(session, startRevision, generation);
      },
      resumeWatch: () => this.#watch?.resume(),
      published: (message, item) => this.#published(message, item),
      ended: (why, text) => this.#sessionEnded(why, text, generation),
    });
    this.#session = session;
    this.#lastWarning = '';
    probe.log('info', 'feed: started publishing', {
      stream: this.#options.stream,
      'last-sequence': tail.lastSequence,
      'last-revision': tail.type === 'at' ? tail.position.revision : 0,
      'store-revision': storeRevision,
    });
    session.start();
  }

  #openWatch(session: PublishSession, startRevision: number, generation: number): void {
    this.#watch?.close();
    const lo = this.#options.keyPrefix === '' ? '\0' : this.#options.keyPrefix;
    const hi = prefixEnd(this.#options.keyPrefix) ?? '\0';
    const isOurs = (): boolean => generation === this.#generation;
    const watch = new StoreWatch(this.#ports.handler, { lo, hi }, startRevision, {
      changes: (changes: readonly FeedChange[], isFragment, storeRevision) => {
        if (!isOurs()) return true;
        if (storeRevision > this.#storeRevision) this.#storeRevision = storeRevision;
        return session.changes(changes, isFragment);
      },
      progress: (revision) => {
        if (isOurs()) session.progress(revision);
      },
      compacted: (compactRevision) => {
        if (isOurs()) session.compacted(compactRevision);
      },
      ended: (text) => {
        if (isOurs()) session.end('watch', text);
      },
    });
    // Assign before starting, because the watch may call back synchronously.
    this.#watch = watch;
    watch.start();
  }

  #published(message: FeedMessage, item: FeedItem): void {
    const { probe } = this.#ports;
    this.#failures = 0;
    probe.count('conclave_feed_published_total', 1, { type: message.type });
    if (message.omitted) {
      probe.count('conclave_feed_omitted_total');
      probe.log('warn', 'feed: key or value exceeds the NATS message size limit and was omitted', {
        id: message.id,
      });
    }
    if (item.type !== 'gap') return;
    probe.log(
      'warn',
      'feed: revisions were compacted before they were published; consumers must resynchronize',
      {
        'from-revision': item.from,
        'to-revision': item.to,
      },
    );
  }

  #endSession(why: SessionEnd, text: string): void {
    const session = this.#session;
    if (session !== null) session.end(why, text);
    else this.#generation++;
  }

  #sessionEnded(why: SessionEnd, text: string, generation: number): void {
    if (generation !== this.#generation) return;
    this.#generation++;
    this.#session = null;
    const watch = this.#watch;
    this.#watch = null;
    watch?.close();
    if (why === 'stopped') return;
    const { probe } = this.#ports;
    probe.count('conclave_feed_restarts_total', 1, { reason: why });
    this.#warnOnce('feed: publishing was interrupted; resuming from the end of the stream', text);
    this.#nextSessionMs = this.#ports.nowMs() + retryDelayMs(this.#failures++);
  }
}

/** Throws if the stream is ahead of the store, which means that the store was rolled back. */
function checkNotAhead(prepared: PreparedStream, storeRevision: number, stream: string): void {
  const { tail } = prepared;
  if (tail.type !== 'at' || tail.position.revision <= storeRevision) return;
  throw new ConclaveError(
    'refused',
    `stream ${stream} is at revision ${tail.position.revision}, ahead of the store at ${storeRevision}; ` +
      'if the cluster was restored from a backup, delete the stream or set a different --feed-stream',
  );
}

/**
 * A stream with an age limit must never lose its last message, so it gets three marks per period.
 */
function markIntervalMs(maxAgeMs: number): number {
  const { markIntervalMs: usual } = FEED_LIMITS;
  return maxAgeMs > 0 ? Math.min(usual, maxAgeMs / 3) : usual;
}

function retryDelayMs(failures: number): number {
  const { retryFirstMs, retryMaxMs } = FEED_LIMITS;
  return backoffMs(failures, retryFirstMs, retryMaxMs);
}
