/**
 * Batches serialized spans into request bodies. A body is sent when it is full or its oldest span
 * has waited long enough. Only bytes are retained, not span objects.
 *
 * Invariants: at most one request is in flight; at most `spansMax` spans are queued behind it, and
 * further ones are dropped and counted; a body has at most `batchSpansMax` spans.
 */
import { type Probe, assertLt } from '@conclave/base';
import { REQUEST_SUFFIX } from './recorded-span.js';

/** The body of one request. It is borrowed until the request's callback is called. */
export interface SpanBatch {
  readonly body: Uint8Array;
  readonly spans: number;
}

export interface BatchLimits {
  readonly spansMax: number;
  /** The maximum number of spans in one request. */
  readonly batchSpansMax: number;
  /** How long a span waits for its batch to fill. */
  readonly delayMs: number;
  /** A request is abandoned after this time. */
  readonly timeoutMs: number;
}

export interface BatchPorts {
  /** Returns the text that precedes the spans in a body. Called once, for the first span. */
  prefix(): string;
  send(batch: SpanBatch, done: (result: ExportResult) => void): void;
  /**
   * Runs `task` later, and returns a function that cancels it. It must not keep the process alive.
   */
  after(ms: number, task: () => void): () => void;
  dropped(spans: number): void;
}

const BODY_BYTES = 64 * 1024;
/** A larger buffer is not kept for reuse. */
const SPARE_BYTES_MAX = 4 * 1024 * 1024;
const COMMA = 0x2c;

export class SpanBatches {
  readonly #limits: BatchLimits;
  readonly #ports: BatchPorts;
  readonly #full: SpanBatch[] = [];
  /** The buffer of a body that was sent. Reusing it avoids growing a new one. */
  #spare: Buffer | null = null;
  #prefix: string | null = null;
  /** The body that is being filled. */
  #body: Buffer | null = null;
  #at = 0;
  #spans = 0;
  /** The number of spans in `#full` and `#body`. */
  #queued = 0;
  #stopTimer: (() => void) | null = null;
  /** Numbers the requests, so that a late response to an abandoned one is ignored. */
  #requests = 0;
  #sending = false;
  #closed = false;
  #empty: (() => void)[] = [];

  constructor(limits: BatchLimits, ports: BatchPorts) {
    this.#limits = limits;
    this.#ports = ports;
  }

  /**
   * Call this before serializing a span. If the queue is full, it counts the span as dropped and
   * returns false.
   */
  admit(): boolean {
    if (!this.#closed && this.#queued < this.#limits.spansMax) return true;
    this.#ports.dropped(1);
    return false;
  }

  /** Adds an ASCII span. `admit` must have returned true. */
  add(span: string): void {
    assertLt(this.#queued, this.#limits.spansMax, 'the span was admitted');
    const body = this.#reserve(span.length);
    if (this.#spans > 0) body[this.#at++] = COMMA;
    this.#at += body.write(span, this.#at, 'latin1');
    this.#spans++;
    this.#queued++;
    if (this.#spans >= this.#limits.batchSpansMax) {
      this.#seal();
      this.#next();
    } else this.#wait();
  }

  /** Stops accepting spans, and calls `done` when all queued ones have been sent or abandoned. */
  close(done: () => void): void {
    this.#closed = true;
    this.#seal();
    this.#empty.push(done);
    this.#next();
  }

  /** Returns the current body, with space for a span of `length` bytes and the closing text. */
  #reserve(length: number): Buffer {
    if (this.#body === null) {
      this.#prefix ??= this.#ports.prefix();
      this.#body = this.#spare ?? Buffer.allocUnsafeSlow(BODY_BYTES + this.#prefix.length);
      this.#spare = null;
      this.#at = this.#body.write(this.#prefix, 0, 'latin1');
    }
    const required = this.#at + 1 + length + REQUEST_SUFFIX.length;
    if (required <= this.#body.length) return this.#body;
    const grown = Buffer.allocUnsafeSlow(2 * required);
    this.#body.copy(grown, 0, 0, this.#at);
    this.#body = grown;
    return grown;
  }

  #seal(): void {
    this.#stopTimer?.();
    this.#stopTimer = null;
    if (this.#body === null) return;
    this.#at += this.#body.write(REQUEST_SUFFIX, this.#at, 'latin1');
    this.#full.push({ body: this.#body.subarray(0, this.#at), spans: this.#spans });
    this.#body = null;
    this.#spans = 0;
  }

  #wait(): void {
    if (this.#stopTimer !== null) return;
    this.#stopTimer = this.#ports.after(this.#limits.delayMs, () => {
      this.#stopTimer = null;
      this.#seal();
      this.#next();
    });
  }

  #next(): void {
    if (this.#sending) return;
    const batch = this.#full.shift();
    if (batch === undefined) {
      for (const done of this.#empty.splice(0)) done();
      return;
    }
    this.#sending = true;
    this.#queued -= batch.spans;
    const request = ++this.#requests;
    const ended = (succeeded: boolean): void => {
      if (!this.#sending || request !== this.#requests) return;
      this.#sending = false;
      cancelTimeout();
      if (succeeded) this.#reuse(batch.body);
      this.#next();
    };
    const cancelTimeout = this.#ports.after(this.#limits.timeoutMs, () => ended(false));
    // After a failure, the transport may still be reading the buffer.
    this.#ports.send(batch, ({ code }) => ended(code === EXPORT_SUCCESS));
  }

  #reuse({ buffer }: Uint8Array): void {
    if (buffer.byteLength <= SPARE_BYTES_MAX) this.#spare = Buffer.from(buffer as ArrayBuffer);
  }
}

/** The SDK's result of an export. */
export interface ExportResult {
  readonly code: number;
  readonly error?: Error;
}

const EXPORT_SUCCESS = 0;

/**
 * Counts export results, and logs once when exports start to fail and once when they recover.
 * Nothing waits for an export, and data that cannot be sent is lost.
 */
export class ExportMonitor {
  readonly #probe: Probe;
  readonly #signal: 'traces' | 'metrics';
  #isDown = false;

  constructor(probe: Probe, signal: 'traces' | 'metrics') {
    this.#probe = probe;
    this.#signal = signal;
    for (const result of ['success', 'failure']) this.#count(result, 0);
  }

  ended({ code, error }: ExportResult): void {
    const isDown = code !== EXPORT_SUCCESS;
    this.#count(isDown ? 'failure' : 'success', 1);
    if (isDown === this.#isDown) return;
    this.#isDown = isDown;
    const signal = this.#signal;
    if (!isDown) this.#probe.log('info', 'OTLP export recovered', { signal });
    else {
      const why = error?.message || String(error ?? 'unknown error');
      this.#probe.log('warn', 'OTLP export failed; dropping telemetry', {
        signal,
        error: why.slice(0, 300),
        advice:
          'check OTEL_EXPORTER_OTLP_ENDPOINT and the collector; client requests are not affected',
      });
    }
  }

  #count(result: string, by: number): void {
    this.#probe.count('conclave_otlp_exports_total', by, { signal: this.#signal, result });
  }
}

interface Exporter<Batch> {
  export(batch: Batch, done: (result: ExportResult) => void): void;
}

/** Patches `exporter` to report each result to `monitor`, and returns it. */
export function monitorExports<Batch, E extends Exporter<Batch>>(
  exporter: E,
  monitor: ExportMonitor,
): E {
  const send = exporter.export.bind(exporter);
  exporter.export = (batch, done) => {
    send(batch, (result) => {
      monitor.ended(result);
      done(result);
    });
  };
  return exporter;
}
