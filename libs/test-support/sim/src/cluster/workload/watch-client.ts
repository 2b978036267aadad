/**
 * A client that opens watch streams with past, current and future start revisions. It sometimes
 * reads slowly, and resumes watchers whose stream was lost.
 */
import { type ClientCall, encodeUtf8, prefixRangeEnd } from '@conclave/base';
import { FilterType, WatchCreateRequest, WatchRequest, WatchResponse } from '@conclave/wire';
import { failSafety } from '../../failure.js';
import type { SimClient } from './client.js';
import type { WatchRecord } from '../checkers/history.js';
import { Method } from './requests.js';

export interface WatchClientSettings {
  readonly watchersMax: number;
  /** The key prefixes to watch. */
  readonly prefixes: readonly string[];
  /** The probability, per poll, that the client stops reading for a while. */
  readonly stallChance: number;
  readonly stallMs: number;
  /** The response size limit for a client that requested fragments. */
  readonly fragmentBytesMax: number;
}

/** The maximum random lifetime of a stream. */
const STREAM_MS = 20_000;
const POLL_MS = 250;

export class WatchClient {
  readonly #client: SimClient;
  readonly #settings: WatchClientSettings;
  readonly #records: WatchRecord[];
  /** The highest revision seen. New watchers start near it. */
  #revision = 1;
  #stream: Stream | null = null;
  #count = 0;

  constructor(client: SimClient, shape: WatchClientSettings, records: WatchRecord[]) {
    this.#client = client;
    this.#settings = shape;
    this.#records = records;
    this.#begin();
  }

  /** Resumes reading at the end of the run. */
  settle(): void {
    this.#stream?.resume();
  }

  #begin(): void {
    const { random, host } = this.#client;
    host.after(random.below(500), () => {
      if (this.#client.context.isEnding) return;
      this.#client.connect(() => this.#open());
    });
  }

  #open(): void {
    const { random, host, context } = this.#client;
    const creates: WatchCreateRequest[] = [];
    const before = this.#stream;
    for (let n = 1 + random.below(this.#settings.watchersMax); n > 0; n--) {
      creates.push(before?.takeResumeRequest() ?? this.#drawCreate());
    }
    const name = `${host.name} stream ${++this.#count}`;
    const stream = new Stream(this.#client, name, creates, this.#records, (revision) => {
      this.#revision = Math.max(this.#revision, revision);
    });
    stream.fragmentBytesMax = this.#settings.fragmentBytesMax;
    this.#stream = stream;
    if (!stream.isOpen) {
      context.coverage.count('watch failed');
      return this.#begin();
    }
    const endMs = context.nowMs + 1_000 + random.below(STREAM_MS);
    const poll = (): void => {
      if (this.#stream !== stream) return;
      if (!stream.isOpen) {
        context.coverage.count(`watch ended ${stream.endText}`);
        return this.#begin();
      }
      if (context.isEnding) return stream.resume();
      if (context.nowMs >= endMs) {
        stream.close();
        if (random.chance(0.3)) this.#client.disconnect();
        return this.#begin();
      }
      if (random.chance(this.#settings.stallChance)) {
        stream.pause();
        if (random.chance(0.5)) host.after(random.below(1_000), () => stream.progress());
        host.after(random.below(this.#settings.stallMs), () => stream.resume());
      }
      if (random.chance(0.05)) stream.progress();
      if (random.chance(0.02)) stream.cancelOne();
      host.after(POLL_MS, poll);
    };
    host.after(POLL_MS, poll);
  }

  #drawCreate(): WatchCreateRequest {
    const { random } = this.#client;
    const isPrefix = random.chance(0.7);
    const prefix = random.pick(this.#settings.prefixes);
    const key = isPrefix ? prefix : `r/${random.below(4)}`;
    const isWithoutPuts = random.chance(0.1);
    const isWithoutDeletes = !isWithoutPuts && random.chance(0.1);
    const filters: FilterType[] = [];
    if (isWithoutPuts) filters.push(FilterType.NOPUT);
    if (isWithoutDeletes) filters.push(FilterType.NODELETE);
    const { compacted } = this.#client.context.hints;
    const isEdge = compacted > 0 && random.chance(0.3);
    const revision = isEdge ? compacted : this.#revision + random.below(200) - 100;
    return WatchCreateRequest.create({
      key: encodeUtf8(key),
      rangeEnd: isPrefix ? prefixRangeEnd(encodeUtf8(key)) : new Uint8Array(0),
      startRevision: random.chance(0.4) ? 0 : Math.max(1, revision),
      progressNotify: random.chance(0.3),
      prevKv: random.chance(0.4),
      fragment: random.chance(0.3),
      filters,
    });
  }
}

class Stream {
  readonly #client: SimClient;
  readonly #records = new Map<number, WatchRecord>();
  /** Watchers that await their `created` responses, which arrive in request order. */
  readonly #waiting: WatchRecord[] = [];
  readonly #seen: (revision: number) => void;
  /** By watcher, the revision from which to resume. */
  readonly #next = new Map<WatchRecord, number>();
  #call: ClientCall | null = null;
  endText = '';
  fragmentBytesMax = Number.POSITIVE_INFINITY;

  constructor(
    client: SimClient,
    name: string,
    creates: readonly WatchCreateRequest[],
    records: WatchRecord[],
    seen: (revision: number) => void,
  ) {
    this.#client = client;
    this.#seen = seen;
    const isStrict = client.random.chance(0.2);
    const metadata = new Map(isStrict ? [['hasleader', 'true']] : []);
    this.#call = client.open(
      Method.WATCH,
      null,
      {
        message: (bytes) => {
          const response = WatchResponse.decode(bytes);
          this.#checkSize(response, bytes.length);
          this.#response(response);
        },
        ended: (code, message) => this.#ended(`${code} ${message}`),
        drained: () => undefined,
      },
      metadata,
    );
    creates.forEach((create, i) => {
      const record: WatchRecord = {
        name: `${name} watcher ${i}`,
        create,
        createdRevision: 0,
        responses: [],
        state: 'open',
      };
      records.push(record);
      this.#waiting.push(record);
      const request = { $case: 'createRequest', createRequest: create } as const;
      this.#call?.send(WatchRequest.encode({ requestUnion: request }));
    });
    if (this.#call === null) this.#ended('not connected');
  }

  get isOpen(): boolean {
    return this.#call !== null;
  }

  /**
   * Returns a request that resumes a lost watcher after its last response, or null if there is
   * none.
   */
  takeResumeRequest(): WatchCreateRequest | null {
    const lost = [...this.#records.values()].find((r) => r.state === 'lost');
    if (lost === undefined) return null;
    const id = [...this.#records].find(([, r]) => r === lost)?.[0] as number;
    this.#records.delete(id);
    const next = this.#next.get(lost);
    if (next === undefined) return null;
    return { ...lost.create, startRevision: next, watchId: 0 };
  }

  pause(): void {
    this.#call?.pauseInput();
  }

  resume(): void {
    this.#call?.resumeInput();
  }

  progress(): void {
    const request = { $case: 'progressRequest', progressRequest: {} } as const;
    this.#call?.send(WatchRequest.encode({ requestUnion: request }));
  }

  cancelOne(): void {
    const [watchId] = this.#records.keys();
    if (watchId === undefined) return;
    const request = { $case: 'cancelRequest', cancelRequest: { watchId } } as const;
    this.#call?.send(WatchRequest.encode({ requestUnion: request }));
  }

  close(): void {
    this.#call?.cancel();
    this.#ended('closed');
  }

  #ended(text: string): void {
    if (this.endText === '') this.endText = text;
    this.#call = null;
    for (const record of [...this.#records.values(), ...this.#waiting]) {
      if (record.state === 'open') record.state = 'lost';
    }
  }

  #response(response: WatchResponse): void {
    const { context, host } = this.#client;
    const revision = response.header?.revision ?? 0;
    this.#seen(revision);
    context.trace.mix(revision);
    context.trace.mix(response.events.length);
    if (context.trace.isOn) {
      const { watchId, created, canceled, fragment, events } = response;
      const marks = `${created ? ' created' : ''}${canceled ? ' canceled' : ''}${fragment ? ' part' : ''}`;
      const first = events[0]?.kv?.modRevision ?? '';
      const last = events.at(-1)?.kv?.modRevision ?? '';
      const text = `watch ${watchId}${marks} at ${revision}, ${events.length} events ${first}-${last}`;
      context.trace.line(host.name, text);
    }
    if (response.created) return this.#created(response, revision);
    if (response.watchId === -1) {
      // A progress notification for the whole stream.
      context.coverage.count('watch progress of all');
      for (const record of this.#records.values()) this.#take(record, response);
      return;
    }
    const record = this.#records.get(response.watchId);
    if (record !== undefined) this.#take(record, response);
  }

  /**
   * Checks the response size (I25). Only a single event, or a single revision if fragments are
   * disabled, may exceed the limit.
   */
  #checkSize({ watchId, events }: WatchResponse, bytes: number): void {
    if (bytes <= this.fragmentBytesMax) return;
    const isInFragments = this.#records.get(watchId)?.create.fragment === true;
    const revisions = new Set(events.map(({ kv }) => kv?.modRevision));
    if ((isInFragments ? events.length : revisions.size) < 2) return;
    failSafety(
      'I25',
      `${this.#client.host.name} got ${bytes} bytes, it can take ${this.fragmentBytesMax}`,
    );
  }

  #created(response: WatchResponse, revision: number): void {
    const record = this.#waiting.shift();
    if (record === undefined) return;
    if (response.canceled) {
      record.state = 'canceled';
      this.#client.context.coverage.count('watch refused');
      return;
    }
    record.createdRevision = revision;
    this.#records.set(response.watchId, record);
    const { startRevision } = record.create;
    const kind = startRevision === 0 ? 'now' : startRevision > revision ? 'future' : 'past';
    this.#client.context.coverage.count(`watch from ${kind}`);
    this.#next.set(record, startRevision === 0 ? revision + 1 : startRevision);
  }

  #take(record: WatchRecord, response: WatchResponse): void {
    if (record.state !== 'open') return;
    record.responses.push(response);
    const { coverage } = this.#client.context;
    if (response.canceled) {
      record.state = 'canceled';
      coverage.count(response.compactRevision > 0 ? 'watch compacted' : 'watch canceled');
      return;
    }
    if (response.fragment) {
      coverage.count('watch fragment');
      return;
    }
    const last = response.events.at(-1)?.kv?.modRevision;
    if (last !== undefined) {
      coverage.count('watch events');
      this.#next.set(record, last + 1);
    } else if (response.watchId !== -1) coverage.count('watch progress');
  }
}
