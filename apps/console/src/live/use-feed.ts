/** Watches keys while the component is mounted, and renders at most a few times per second. */
import { ExtensionMetadata, encodeUtf8, toByteString } from '@conclave/base';
import { type Client, type ClientError, type Watch, prefix } from '@conclave/sdk';
import { InsightService } from '@conclave/wire';
import { useEffect, useState } from 'preact/hooks';
import { paramToKey } from '../key-param.js';
import { toClientError } from '../query.js';
import { permissionsVersion, useClientEffect } from '../login-session.js';
import { ChangeFeed, type ChangeSource, RevisionTimes } from './change-feed.js';

export interface WatchFilter {
  /** A prefix, encoded as a URL parameter. */
  readonly at: string;
  /** A glob that replaces the prefix (docs/reference/extensions.md). Empty for none. */
  readonly pattern: string;
  readonly only: 'put' | 'delete' | undefined;
  /** The start revision, or 0 for the current one. */
  readonly revision: number;
}

export interface ChangeFeedState {
  readonly feed: ChangeFeed;
  /** The server has created the watch. */
  readonly isStarted: boolean;
  readonly failure: ClientError | null;
  refresh(): void;
}

/** Changes within this interval are rendered together. */
const RENDER_MS = 250;
/**
 * Above this many changes per render, the rows are unreadable anyway, so the feed renders less
 * often.
 */
const FLOOD_CHANGES = 100;
const FLOOD_RENDER_MS = 1_000;
const MOMENTS = 1_000;

export function useFeed({ at, pattern, only, revision }: WatchFilter): ChangeFeedState | null {
  const [state, setState] = useState<Omit<ChangeFeedState, 'refresh'> | null>(null);
  const [tries, setTries] = useState(0);
  useClientEffect(
    (client, signal) => {
      let timer: ReturnType<typeof setTimeout> | null = null;
      let shown = { isStarted: false, failure: null as ClientError | null };
      let renderMs = RENDER_MS;
      let count = 0;
      const render = (): void => {
        timer = null;
        renderMs = feed.log.count - count > FLOOD_CHANGES ? FLOOD_RENDER_MS : RENDER_MS;
        ({ count } = feed.log);
        setState({ feed, ...shown });
      };
      const show = (change: Partial<typeof shown> = {}): void => {
        shown = { ...shown, ...change };
        timer ??= setTimeout(render, renderMs);
      };

      const feed = new ChangeFeed({
        changed: () => show(),
        failed: (error) => !signal.aborted && show({ failure: toClientError(error) }),
      });
      setState({ feed, ...shown });
      const watch = openWatch(client, { at, pattern, only, revision }, signal);
      watch.started.then(
        () => show({ isStarted: true }),
        // `feed.read` reports the same error.
        () => undefined,
      );
      void feed.read(createSource(client, watch, revision));
      signal.addEventListener('abort', () => clearTimeout(timer ?? undefined));
    },
    [at, pattern, only, revision, tries],
  );
  // A running watch is not restarted, because that would clear its changes.
  const isDenied = state?.failure?.code === 'permission-denied';
  useEffect(() => {
    if (isDenied) setTries(tries + 1);
  }, [permissionsVersion.value]);
  return state === null ? null : { ...state, refresh: () => setTries(tries + 1) };
}

function openWatch(client: Client, filter: WatchFilter, signal: AbortSignal): Watch {
  const { at, pattern, only, revision } = filter;
  const bytes = toByteString(encodeUtf8(pattern));
  return client.watch(prefix(pattern === '' ? paramToKey(at) : ''), {
    previous: true,
    signal,
    // Keep reconnecting for as long as the cluster is unavailable.
    timeoutMs: Infinity,
    ...(only === undefined ? {} : { only }),
    ...(revision > 0 ? { revision } : {}),
    ...(pattern === '' ? {} : { metadata: new Map([[ExtensionMetadata.KEY_GLOB_BIN, bytes]]) }),
  });
}

/** `first` is the start revision, or 0 for the current one. */
function createSource(client: Client, watch: Watch, first: number): ChangeSource {
  return {
    batches: watch.batches(),
    async times(after) {
      const minRevision = after === 0 ? first : after + 1;
      if (minRevision === 0) return new RevisionTimes([], 0);
      try {
        const request = { minRevision, limit: MOMENTS };
        const { moments, header } = await client.request(InsightService.moments, request);
        return new RevisionTimes(moments, header?.revision ?? 0);
      } catch {
        // An unknown time is better than a wrong one.
        return new RevisionTimes([], Number.MAX_SAFE_INTEGER);
      }
    },
  };
}
