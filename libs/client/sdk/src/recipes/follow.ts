/**
 * List-then-watch that survives reconnects, restarts and compaction. `follow()` and
 * `TypedKey.values()` are both built on `listAndWatch`.
 */
import { equalBytes } from '@conclave/base';
import { ClientError } from '../client-error.js';
import type { Entry } from '../entry.js';
import { type Key, type KeyRange, textOf } from '../key-space.js';
import { warnAboutUnknownOptions } from '../usage-warnings.js';
import { STALENESS_OPTIONS, Staleness, type StalenessOptions } from '../watch/staleness.js';
import type { WatchEvent } from '../watch/watch-buffer.js';
import type { RecipeClient } from './recipe-client.js';
import { checkCodec, type Codec, decodeOrReport, logInvalidValue } from './codec.js';
import { LinkedAbortController, pause } from './pause.js';
import { SnapshotMap } from './snapshot-map.js';

/** Options for `client.follow()`, `key.values()` and `election.observe()`. */
export interface StreamOptions extends StalenessOptions {
  /** Ends the loop, which throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Timeout of the initial read, in milliseconds. Default: the client's `timeoutMs`. After that read, the
   * loop waits through outages of any length.
   */
  readonly timeoutMs?: number | undefined;
}

export const STREAM_OPTIONS = ['signal', 'timeoutMs', ...STALENESS_OPTIONS];

/** Options for `client.follow()` with a codec. */
export interface TypedFollowOptions<T> extends StreamOptions {
  /** Decodes each value, once per change. The map then holds decoded values instead of entries. */
  readonly codec: Pick<Codec<T>, 'decode'>;
  /**
   * Called for a value that the codec rejects. The key keeps its last valid value, or is left out if it
   * never had one. Default: log a warning.
   */
  readonly onInvalid?: (error: ClientError, entry: Entry) => void;
}

/** A snapshot comes first, and again after a compaction or a recovery. `events` are those of one revision. */
export type RangeUpdate =
  | { readonly kind: 'snapshot'; readonly entries: readonly Entry[] }
  | { readonly kind: 'events'; readonly events: readonly WatchEvent[] };

/** Only the initial read can time out. The generator returns when the client is closed. */
export async function* listAndWatch(
  client: RecipeClient,
  range: Key | KeyRange,
  options: StreamOptions,
): AsyncGenerator<RangeUpdate, void, undefined> {
  const { signal } = options;
  const staleness = new Staleness(options);
  const sort = { by: 'createRevision' } as const;
  const list = (timeoutMs?: number) => client.kv.list(range, { sort, signal, timeoutMs });
  for (
    let read = list(options.timeoutMs);
    ;
    read = staleness.during(client.caller.state, list(Infinity))
  ) {
    const { entries, revision } = await read;
    yield { kind: 'snapshot', entries };
    try {
      const watch = client.watch(range, {
        revision: revision + 1,
        signal,
        timeoutMs: Infinity,
        staleness,
        endsOnRecovery: true,
      });
      for await (const { events } of watch.batches()) yield { kind: 'events', events };
      return;
    } catch (error) {
      if (!isCompacted(error)) throw error;
    }
  }
}

export function isCompacted(error: unknown): boolean {
  return error instanceof ClientError && error.code === 'compacted';
}

/** After a recovery without a revision gap, one revision can name two values. Null is an absent key. */
export function isSameVersion(a: Entry | null | undefined, b: Entry | null): boolean {
  return a && b ? a.revision === b.revision && equalBytes(a.value, b.value) : a === b;
}

/** An existing key. `decoded` is null if none of its values has been valid. */
interface FollowedKey {
  readonly entry: Entry;
  readonly decoded: { readonly value: unknown } | null;
}

export async function* follow(
  client: RecipeClient,
  range: Key | KeyRange,
  options: Partial<TypedFollowOptions<unknown>>,
): AsyncGenerator<ReadonlyMap<string, unknown>, void, undefined> {
  warnAboutUnknownOptions(client.space.logger, 'follow()', options, [
    'codec',
    'onInvalid',
    ...STREAM_OPTIONS,
  ]);
  const { codec, onInvalid = logInvalidValue(client.space.logger) } = options;
  if (codec !== undefined) checkCodec(codec, 'decode');
  const rows = new Map<string, FollowedKey>();
  let state = new SnapshotMap<unknown>();
  const updates = new UpdateSignal();
  const end = new LinkedAbortController(options.signal);

  const decodeRow = async (key: string, entry: Entry): Promise<FollowedKey> => {
    if (codec === undefined) return { entry, decoded: { value: entry } };
    const known = rows.get(key);
    if (known !== undefined && isSameVersion(known.entry, entry)) return known;
    const lastValid = known?.entry.createRevision === entry.createRevision ? known.decoded : null;
    return { entry, decoded: (await decodeOrReport(codec, entry, onInvalid)) ?? lastValid };
  };
  const read = async (): Promise<void> => {
    for await (const change of listAndWatch(client, range, { ...options, signal: end.signal })) {
      const events =
        change.kind === 'events'
          ? change.events
          : change.entries.map((entry) => ({ type: 'put', entry }));
      // Decode first and apply afterwards, so that the consumer never sees part of a revision.
      const changed: [string, FollowedKey | null][] = [];
      for (const { type, entry } of events) {
        const key = textOf(entry.keyBytes);
        changed.push([key, type === 'put' ? await decodeRow(key, entry) : null]);
      }
      if (change.kind === 'snapshot') {
        rows.clear();
        state = new SnapshotMap();
      }
      for (const [key, row] of changed) {
        if (row === null) {
          rows.delete(key);
          state.delete(key);
        } else {
          rows.set(key, row);
          state.set(key, row.decoded);
        }
      }
      updates.notify();
    }
  };
  read().then(
    () => updates.end(null),
    (reason: unknown) => updates.end({ reason }),
  );
  try {
    while (await updates.next()) yield state.snapshot();
  } finally {
    end.abort(new ClientError('cancelled', 'the follow() loop has ended'));
  }
}

/** Wakes one consumer, and coalesces the notifications that arrive while it is busy. */
class UpdateSignal {
  #hasUpdate = false;
  #end: { readonly failure: { readonly reason: unknown } | null } | null = null;
  #wake: () => void = () => {};

  notify(): void {
    this.#hasUpdate = true;
    this.#wake();
  }

  end(failure: { readonly reason: unknown } | null): void {
    this.#end = { failure };
    this.#wake();
  }

  /**
   * Resolves with true for an update and with false at the end. Rejects if the producer failed. It lets
   * the event loop run first, so that a backlog becomes one update, and cannot starve timers and sockets.
   */
  async next(): Promise<boolean> {
    while (!this.#hasUpdate && this.#end === null) {
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
    if (this.#end === null) await pause(0);
    const hasUpdate = this.#hasUpdate;
    this.#hasUpdate = false;
    if (!hasUpdate && this.#end?.failure != null) throw this.#end.failure.reason;
    return hasUpdate;
  }
}
