/** What a member does for the change feed: it publishes, or it monitors the processes that do. */
import {
  type FeedStopReason,
  decodeUtf8,
  fromByteString,
  hexId,
  isCopyOf,
  prefixEnd,
  toByteString,
} from '@conclave/base';
import type { AssembledNode, NodeAttachment } from '@conclave/node';
import { readJoinRecord } from '@conclave/recovery';
import { epochIdAt } from '@conclave/statemachine';
import { type KeyValue, RangeRequest, RangeResponse } from '@conclave/wire';
import { StopGauge, reasonInClaim } from './feed-status.js';
import { Feed } from './feed.js';
import { FEED_LIMITS, type FeedOptions, RESERVED_PREFIX, claimKey, ownerKey } from './options.js';
import type { FeedTimeline } from './stream-ownership.js';

const FEED_KEYS = `${RESERVED_PREFIX}feed`;
const FEED_KEYS_END = prefixEnd(FEED_KEYS) as string;
const FEED_KEYS_MAX = 32;

/** The feed reads the store like any other client, so the member never waits for it. */
export function attachFeed(node: AssembledNode, options: FeedOptions | null): NodeAttachment {
  if (options === null) return { collectMetrics: monitorFeeds(node) };
  const { api, replica } = node.member;
  let feed: Feed | null = null;
  let timer: NodeJS.Timeout | undefined;
  const startIfVoter = (): void => {
    // A learner, such as a standby, cannot read the claim, and would report a running feed as stopped.
    if (replica.isLearner) {
      timer = setTimeout(startIfVoter, FEED_LIMITS.pollMs).unref();
      return;
    }
    feed = new Feed(options, {
      handler: api,
      probe: node.telemetry,
      nowMs: () => replica.clock.monotonicMs(),
      name: `${node.config.name} ${hexId(replica.memberId)}`,
      timeline: timelineOf(node),
      localRevision: () => (replica.leaderId === 0n ? null : replica.machine.store.revision),
      formerPeerUrl: node.config.derivedIdentity === null ? undefined : 'http://localhost:2380',
    });
  };
  return {
    serving: startIfVoter,
    beginShutdown() {
      clearTimeout(timer);
      return feed?.stop();
    },
  };
}

function timelineOf({ member: { replica }, opened }: AssembledNode): FeedTimeline {
  const isCopy = readJoinRecord(opened.home.joinFile)?.isCopy === true;
  return {
    position() {
      const { timeline, appliedIndex } = replica.machine;
      const epoch = timeline.epochs.at(-1);
      return epoch === undefined ? '' : `${epoch.id}.${appliedIndex}`;
    },
    contains(position) {
      const { timeline, appliedIndex } = replica.machine;
      const [id, index] = position.split('.').map(Number);
      if (!id || !index) return null;
      const own = epochIdAt(timeline.epochs, index);
      return own === null ? null : own === id && index <= appliedIndex;
    },
    isFromOriginal: (revision) =>
      isCopy && revision < (replica.machine.store.gaps.last?.end ?? Infinity),
    writesBetween: (from, to) => replica.machine.store.gaps.writesBetween(from, to),
  };
}

/** Reports the feeds of gateways from their keys, so that a feed is visible even if no gateway runs. */
function monitorFeeds({ member: { replica }, telemetry }: AssembledNode): () => void {
  const request = RangeRequest.create({
    key: fromByteString(FEED_KEYS),
    rangeEnd: fromByteString(FEED_KEYS_END),
    limit: FEED_KEYS_MAX,
  });
  const stopReason = (kvs: readonly KeyValue[]): FeedStopReason | null => {
    const values = new Map(kvs.map((kv) => [toByteString(kv.key), decodeUtf8(kv.value)]));
    for (const [key, record] of values) {
      if (!key.startsWith(ownerKey(''))) continue;
      const claim = values.get(claimKey(key.slice(ownerKey('').length))) ?? null;
      if (claim === null && isCopyOf(replica.machine.members, record)) continue;
      const reason = reasonInClaim(claim);
      if (reason !== null) return reason;
    }
    return null;
  };
  let gauge: StopGauge | null = null;
  return () => {
    const { store } = replica.machine;
    // A read would appear in the request metrics of a cluster that has no feed.
    let hasKeys = gauge !== null;
    store.index.walk(FEED_KEYS, FEED_KEYS_END, 1, () => (hasKeys = true));
    if (!hasKeys) return;
    store.range(request, (result) => {
      if (!result.ok) return;
      const { kvs, more } = RangeResponse.decode(result.body);
      gauge ??= new StopGauge(telemetry);
      gauge.update(more ? null : stopReason(kvs), replica.clock.monotonicMs());
    });
  };
}
