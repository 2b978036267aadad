/**
 * Coordinates the claim, the NATS connection and the publishing sessions.
 *
 *     connect -> campaign -> read the end of the stream -> session -> read the end again -> ...
 *
 * The feed is an ordinary watcher, so the store never waits for it. While NATS is unavailable, it
 * buffers nothing and later resumes from the store's history.
 *
 * Invariant: a publisher exists only while the claim is held and NATS is connected.
 */
import { randomBytes } from 'node:crypto';
import { type FeedStopReason, backoffMs } from '@conclave/base';
import { PublisherClaim } from './claim.js';
import { FeedError, StopGauge, asFeedError, claimValue, reasonInClaim } from './feed-status.js';
import { FeedStore } from './feed-store.js';
import type { NatsStream } from './nats-stream.js';
import { FEED_LIMITS, type FeedOptions, claimKey } from './options.js';
import type { SessionEnd } from './publish-session.js';
import { type FeedPorts, Publisher } from './publisher.js';
import { callStore } from './store-calls.js';

/** Limits how long resigning can delay shutdown. */
const STOP_MS_MAX = 400;
/** A shorter interruption is not recorded in the claim. An older observation of the claim is void. */
const STATUS_MS = 5_000;
const CANNOT_CONNECT = 'feed: cannot connect to NATS; retrying';
/** These persist until an operator intervenes. */
const SUSPENDING: readonly FeedStopReason[] = ['foreign', 'refused', 'full'];
/** Only the publisher reports these. */
const PUBLISHER_GAUGES = [
  'conclave_feed_active',
  'conclave_feed_stream_bytes',
  'conclave_feed_stream_unlimited',
  'conclave_feed_storage_used_ratio',
  'conclave_feed_state_too_large',
] as const;

export class Feed {
  readonly #options: FeedOptions;
  readonly #ports: FeedPorts;
  readonly #claim: PublisherClaim;
  readonly #stopGauge: StopGauge;
  #timer: NodeJS.Timeout | undefined;
  #nats: NatsStream | null = null;
  #connected = false;
  #connecting = false;
  #downSinceMs: number;
  #nextConnectMs = 0;
  #connectFailures = 0;
  #publisher: Publisher | null = null;
  /** Why the last publisher ended. Null once a session works. */
  #failure: FeedStopReason | null = 'no-publisher';
  #idSuffix = '';
  /** The value of the claim key, and when it was last known to be current. */
  #claimed: { readonly value: string | null; readonly atMs: number };
  #claimReadMs = 0;
  #nextClaimUpdateMs = 0;
  #failures = 0;
  #nextSessionMs = 0;
  #storeRevision = 0;
  /** The revision up to which this process has seen the stream to be complete. */
  #covered = 0;
  #lastWarning = '';
  #stopped = false;

  constructor(options: FeedOptions, ports: FeedPorts) {
    this.#options = options;
    this.#ports = ports;
    this.#downSinceMs = ports.nowMs();
    const timeoutMs = Math.min(2_000, (options.leaseTtlS * 1_000) / 3);
    this.#claimed = { value: null, atMs: ports.nowMs() };
    this.#stopGauge = new StopGauge(ports.probe);
    this.#claim = new PublisherClaim(
      {
        key: claimKey(options.stream),
        owner: ports.name,
        ttlS: options.leaseTtlS,
        pollMs: FEED_LIMITS.pollMs,
      },
      {
        nowMs: ports.nowMs,
        call: (method, request, done) => callStore(ports.handler, method, request, timeoutMs, done),
        won: () => this.#won(),
        lost: (why) => this.#lost(why),
        observed: (value, revision) => {
          this.#claimReadMs = ports.nowMs();
          this.#observed(value, revision);
        },
      },
    );
    const { probe } = ports;
    probe.gauge('conclave_feed_active', 0);
    probe.count('conclave_feed_published_total', 0, { type: 'gap' });
    probe.gauge('conclave_feed_connected', 0);
    probe.gauge('conclave_feed_lag_revisions', 0);
    this.#schedule(false);
  }

  /** Releases the claim, so that another process takes over immediately. Takes a bounded time. */
  async stop(): Promise<void> {
    if (this.#stopped) return;
    this.#stopped = true;
    clearTimeout(this.#timer);
    this.#publisher?.end('stopped', new FeedError('no-publisher', 'the feed is shutting down'));
    await new Promise<void>((resolve) => {
      setTimeout(resolve, STOP_MS_MAX);
      this.#claim.resign(resolve);
    });
    const nats = this.#nats;
    this.#nats = null;
    await nats?.close();
  }

  #schedule(isIdle: boolean): void {
    const idleMs = Math.min(FEED_LIMITS.idleTickMs, (this.#options.leaseTtlS * 1_000) / 10);
    this.#timer = setTimeout(() => this.#tick(), isIdle ? idleMs : FEED_LIMITS.tickMs).unref();
  }

  #tick(): void {
    const now = this.#ports.nowMs();
    const isIdle =
      this.#ports.localRevision?.() === this.#storeRevision && this.#stopReason(now) === null;
    this.#schedule(isIdle);
    // This must come first, because the claim may have expired while the process was paused.
    const isCurrent = isIdle && now - this.#claimReadMs < FEED_LIMITS.idlePollMs;
    this.#claim.tick(isCurrent);
    if (isCurrent) this.#observed(this.#claimed.value, this.#storeRevision);
    if (this.#nats === null) void this.#connect(now);
    const downMs = this.#connected ? 0 : now - this.#downSinceMs;
    if (this.#connected) this.#claim.campaign();
    else if (downMs > this.#options.leaseTtlS * 1_000 && this.#claim.isHeld) {
      this.#claim.resign(() => undefined);
    }
    if (now >= this.#nextSessionMs) this.#startPublisher();
    this.#publisher?.tick();
    this.#reportProgress();
    this.#reportStop(now);
  }

  #stopReason(now: number): FeedStopReason | null {
    const { value, atMs } = this.#claimed;
    if (now - atMs > STATUS_MS) return 'store';
    if (!this.#claim.isHeld && value !== null && !value.startsWith(this.#ports.name))
      return reasonInClaim(value);
    if (!this.#connected) return 'disconnected';
    if (!this.#claim.isHeld) return 'no-publisher';
    const session = this.#publisher?.session;
    return session?.isStatePending && session.stateSequence > 0 ? 'state' : this.#failure;
  }

  #reportStop(now: number): void {
    const reason = this.#stopReason(now);
    const stoppedMs = this.#stopGauge.update(reason, now);
    const value = claimValue(this.#ports.name, stoppedMs > STATUS_MS ? reason : null);
    const isOutdated = (this.#claimed.value ?? this.#ports.name) !== value;
    if (!this.#claim.isHeld || !isOutdated || now < this.#nextClaimUpdateMs) return;
    this.#nextClaimUpdateMs = now + 2 * FEED_LIMITS.pollMs;
    this.#store()
      .describeClaim(value)
      .catch(() => undefined);
  }

  #reportProgress(): void {
    const { probe } = this.#ports;
    const session = this.#publisher?.session;
    if (session) this.#covered = session.coveredRevision;
    if (session?.isWorking) {
      this.#failure = null;
      this.#failures = 0;
      this.#lastWarning = '';
    }
    const [from, to] = [this.#covered || this.#storeRevision, this.#storeRevision];
    const lag = this.#ports.timeline?.writesBetween(from, to) ?? Math.max(0, to - from);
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
        rejected: (text) => this.#warnOnce(CANNOT_CONNECT, text),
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
      this.#warnOnce(CANNOT_CONNECT, asFeedError(error).message);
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
    this.#publisher?.end('failed', new FeedError('disconnected', text));
  }

  // Claim

  #observed(value: string | null, revision: number): void {
    this.#storeRevision = revision;
    this.#publisher?.session?.observeStore(revision);
    this.#claimed = { value, atMs: this.#ports.nowMs() };
    // Another process is the publisher, and reports its own progress.
    if (value !== null && !value.startsWith(this.#ports.name)) this.#covered = 0;
  }

  #won(): void {
    this.#ports.probe.gauge('conclave_feed_active', 1);
    this.#ports.probe.log('info', 'feed: became the publisher', {
      stream: this.#options.stream,
    });
    this.#nextSessionMs = 0;
    this.#startPublisher();
  }

  #lost(why: string): void {
    for (const name of PUBLISHER_GAUGES) this.#ports.probe.gauge(name, 0);
    this.#ports.probe.log('info', 'feed: no longer the publisher', { reason: why });
    this.#nats?.withdrawPublisher();
    this.#publisher?.end('stopped', new FeedError('no-publisher', why));
  }

  // Sessions

  #store(): FeedStore {
    return new FeedStore(this.#ports.handler, this.#options.stream, this.#claim.lease);
  }

  #startPublisher(): void {
    const nats = this.#nats;
    if (this.#publisher !== null || this.#stopped) return;
    if (!this.#connected || nats === null || !this.#claim.isHeld) return;
    this.#publisher = new Publisher(this.#options, {
      ...this.#ports,
      nats,
      store: this.#store(),
      idSuffix: this.#idSuffix,
      ended: (why, error) => this.#publisherEnded(why, error),
    });
  }

  #publisherEnded(why: SessionEnd | null, { code, message }: FeedError): void {
    this.#reportProgress();
    this.#publisher = null;
    this.#failure = code;
    this.#idSuffix = why === 'duplicate' ? `-${randomBytes(4).toString('hex')}` : '';
    if (why === 'stopped') return;
    if (why !== null) {
      const reason = why === 'duplicate' ? 'fenced' : why === 'full' ? 'failed' : why;
      this.#ports.probe.count('conclave_feed_restarts_total', 1, { reason });
    }
    const isSuspended = SUSPENDING.includes(code);
    if (code === 'full')
      this.#warnOnce('feed: NATS is out of space; publishing is suspended', message);
    else if (isSuspended)
      this.#warnOnce('feed: cannot use the stream; publishing is suspended', message);
    else this.#warnOnce('feed: publishing was interrupted; retrying', message);
    const waitMs = isSuspended ? FEED_LIMITS.refusedRetryMs : retryDelayMs(this.#failures++);
    this.#nextSessionMs = this.#ports.nowMs() + waitMs;
  }
}

function retryDelayMs(failures: number): number {
  const { retryFirstMs, retryMaxMs } = FEED_LIMITS;
  return backoffMs(failures, retryFirstMs, retryMaxMs);
}
