/** The changes of some keys, read while a page shows them, and looked at a few times a second. */
import { useEffect, useState } from 'preact/hooks';
import { encodeUtf8, ExtensionMetadata, toByteString } from '@conclave/base';
import { type Client, type ClientError, prefix, type Watch } from '@conclave/sdk';
import { InsightService } from '@conclave/wire';
import { failureOf } from '../asked.js';
import { paramToKey } from '../key-text.js';
import { currentClient } from '../session.js';
import { ChangeFeed, type Source } from './change-feed.js';
import { PastTimes } from './past-times.js';

export interface Followed {
  /** A prefix, as it stands in the address. */
  readonly at: string;
  /** In place of it a pattern (docs/guides/developers/api-extensions.md); empty: none. */
  readonly pattern: string;
  readonly only: 'put' | 'delete' | undefined;
  /** 0: from now on. */
  readonly revision: number;
}

export interface Feed {
  readonly feed: ChangeFeed;
  /** The server tells each change from now on. */
  readonly isOn: boolean;
  readonly failure: ClientError | null;
  again(): void;
}

/** What comes within this time is shown at once. */
const LOOK_MS = 250;
/** Nobody can read along when so many come between two looks, so there are fewer. */
const FLOOD_CHANGES = 100;
const FLOOD_LOOK_MS = 1_000;
const MOMENTS = 1_000;

export function useFeed({ at, pattern, only, revision }: Followed): Feed | null {
  const [state, setState] = useState<Omit<Feed, 'again'> | null>(null);
  const [tries, setTries] = useState(0);
  const client = currentClient();
  useEffect(() => {
    if (client === null) return undefined;
    let timer: ReturnType<typeof setTimeout> | null = null;
    let shown = { isOn: false, failure: null as ClientError | null };
    let lookMs = LOOK_MS;
    let count = 0;
    const look = (): void => {
      timer = null;
      lookMs = feed.log.count - count > FLOOD_CHANGES ? FLOOD_LOOK_MS : LOOK_MS;
      ({ count } = feed.log);
      setState({ feed, ...shown });
    };
    const show = (change: Partial<typeof shown> = {}): void => {
      shown = { ...shown, ...change };
      timer ??= setTimeout(look, lookMs);
    };
    const end = new AbortController();
    const feed = new ChangeFeed({
      changed: () => show(),
      failed: (error) => !end.signal.aborted && show({ failure: failureOf(error) }),
    });
    setState({ feed, ...shown });
    const watch = watchOf(client, { at, pattern, only, revision }, end.signal);
    watch.started.then(
      () => show({ isOn: true }),
      // Whoever reads it is told, too.
      () => undefined,
    );
    void feed.read(sourceOf(client, watch, revision));
    return () => {
      end.abort();
      if (timer !== null) clearTimeout(timer);
    };
  }, [client, at, pattern, only, revision, tries]);
  return state === null ? null : { ...state, again: () => setTries(tries + 1) };
}

function watchOf(client: Client, followed: Followed, signal: AbortSignal): Watch {
  const { at, pattern, only, revision } = followed;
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
function sourceOf(client: Client, watch: Watch, first: number): Source {
  return {
    batches: watch.batches(),
    async times(behind) {
      const minRevision = behind === 0 ? first : behind + 1;
      if (minRevision === 0) return new PastTimes([], 0);
      try {
        const asked = { minRevision, limit: MOMENTS };
        const { moments, header } = await client.request(InsightService.moments, asked);
        return new PastTimes(moments, header?.revision ?? 0);
      } catch {
        // Such as a member of an older release: no time is better than a wrong one.
        return new PastTimes([], Number.MAX_SAFE_INTEGER);
      }
    },
  };
}
