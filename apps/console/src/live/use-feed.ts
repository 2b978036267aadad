/** The changes of some keys, read while a page shows them, and looked at a few times a second. */
import { useEffect, useState } from 'preact/hooks';
import { encodeUtf8, ExtensionMetadata, toByteString } from '@conclave/base';
import { type Client, type ClientError, prefix, type Watch } from '@conclave/sdk';
import { InsightService } from '@conclave/wire';
import { toClientError } from '../query.js';
import { paramToKey } from '../key-param.js';
import { currentClient } from '../session.js';
import { ChangeFeed, type ChangeSource } from './change-feed.js';
import { RevisionTimes } from './revision-times.js';

export interface WatchFilter {
  /** A prefix, as it stands in the address. */
  readonly at: string;
  /** In place of it a pattern (docs/guides/developers/api-extensions.md); empty: none. */
  readonly pattern: string;
  readonly only: 'put' | 'delete' | undefined;
  /** 0: from now on. */
  readonly revision: number;
}

export interface ChangeFeedState {
  readonly feed: ChangeFeed;
  /** The server tells each change from now on. */
  readonly isStarted: boolean;
  readonly failure: ClientError | null;
  refresh(): void;
}

/** What comes within this time is shown at once. */
const RENDER_MS = 250;
/** Nobody can read along when so many come between two looks, so there are fewer. */
const FLOOD_CHANGES = 100;
const FLOOD_RENDER_MS = 1_000;
const MOMENTS = 1_000;

export function useFeed({ at, pattern, only, revision }: WatchFilter): ChangeFeedState | null {
  const [state, setState] = useState<Omit<ChangeFeedState, 'refresh'> | null>(null);
  const [tries, setTries] = useState(0);
  const client = currentClient();
  useEffect(() => {
    if (client === null) return undefined;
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
    const end = new AbortController();
    const feed = new ChangeFeed({
      changed: () => show(),
      failed: (error) => !end.signal.aborted && show({ failure: toClientError(error) }),
    });
    setState({ feed, ...shown });
    const watch = openWatch(client, { at, pattern, only, revision }, end.signal);
    watch.started.then(
      () => show({ isStarted: true }),
      // Whoever reads it is told, too.
      () => undefined,
    );
    void feed.read(createSource(client, watch, revision));
    return () => {
      end.abort();
      if (timer !== null) clearTimeout(timer);
    };
  }, [client, at, pattern, only, revision, tries]);
  return state === null ? null : { ...state, refresh: () => setTries(tries + 1) };
}

function openWatch(client: Client, filter: WatchFilter, signal: AbortSignal): Watch {
  const { at, pattern, only, revision } = filter;
  const bytes = toByteString(encodeUtf8(pattern));
  return client.watch(prefix(pattern === '' ? paramToKey(at) : ''), {
    previous: true,
    signal,
    // However long the cluster is away.
    timeoutMs: Infinity,
    ...(only === undefined ? {} : { only }),
    ...(revision > 0 ? { revision } : {}),
    ...(pattern === '' ? {} : { metadata: new Map([[ExtensionMetadata.KEY_GLOB_BIN, bytes]]) }),
  });
}

/** `first`: the revision that it begins with; 0: from now on. */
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
        // Such as a member of an older release: no time is better than a wrong one.
        return new RevisionTimes([], Number.MAX_SAFE_INTEGER);
      }
    },
  };
}
