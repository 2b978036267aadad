/** Checks the change feed. */
import { FEED_STOP_REASONS, type FeedStopReason } from '@conclave/base';
import { CLAIM_FEED, LIMIT_STREAM, RETIRE_FEED, SECURE_FEED } from './advice/actions.js';
import { type Advice, advice } from './advice/advice.js';
import type { ClusterFacts, Finding } from './facts.js';
import type { SeriesName } from './metrics-text.js';
import { usesTls } from './url-schemes.js';

/** The alert rules have the same thresholds. A failover of the publisher or of NATS takes less. */
const STOPPED_SECONDS = 30;
const USED_RATIO = 0.8;

const READ_LOG = 'search the logs of the members or gateways that have --feed-nats for "feed:"';

const STOPS: Readonly<Record<FeedStopReason, readonly [cause: string, cure: Advice]>> = {
  foreign: [
    'its stream belongs to another cluster',
    advice`on a copy, remove --feed-nats, or set a different --feed-stream and --feed-prefix. If this cluster replaces the other, stop that one, and run this with a peer URL of this cluster: ${CLAIM_FEED}`,
  ],
  refused: [
    'its stream is unsuitable or cannot be created',
    `${READ_LOG}, and correct what the error names`,
  ],
  full: [
    'NATS is out of space',
    advice`give NATS more storage, or limit the stream to less than its size: ${LIMIT_STREAM}`,
  ],
  unavailable: [
    'the stream does not accept messages',
    `start a majority of the NATS servers, and check their disks and the permissions of the NATS user; for the error, ${READ_LOG}`,
  ],
  disconnected: [
    'there is no connection to NATS',
    `start NATS, or correct its URL and credentials; for the error, ${READ_LOG}`,
  ],
  store: [
    'the publisher cannot use the store',
    `resolve the other findings first; for the error, ${READ_LOG}`,
  ],
  state: [
    'it is still publishing the state',
    'wait until it has finished; if it keeps starting again, retain the history for longer than publishing all keys takes',
  ],
  'no-publisher': [
    'no process is its publisher',
    advice`clear any alarm, and start NATS and the processes that have --feed-nats. If the feed is no longer used, run: ${RETIRE_FEED}`,
  ],
};

type Highest = (name: SeriesName, labels?: Record<string, string>) => number;

export function checkFeed(facts: ClusterFacts): readonly Finding[] {
  // A member without a leader cannot see the publisher, and has its own finding.
  const members = facts.members.filter(({ status }) => status?.leader !== 0n);
  const processes = [...members, ...(facts.gateways ?? [])];
  const highest: Highest = (name, labels) =>
    Math.max(0, ...processes.map(({ metrics }) => metrics?.value(name, labels) ?? 0));
  return [
    ...checkStopped(highest),
    ...checkStorage(highest),
    ...checkState(highest),
    ...checkToken(facts),
  ];
}

function checkStopped(highest: Highest): readonly Finding[] {
  const secondsOf = (reason: FeedStopReason): number =>
    highest('conclave_feed_stopped_seconds', { reason });
  // The most specific reason comes first.
  const lasting = FEED_STOP_REASONS.find((one) => secondsOf(one) >= STOPPED_SECONDS);
  const reason = lasting ?? FEED_STOP_REASONS.find((one) => secondsOf(one) > 0);
  if (reason === undefined) return [];
  const [cause, cure] = STOPS[reason];
  if (lasting === undefined) {
    return [
      {
        level: 'note',
        code: 'feed-interrupted',
        what: `the change feed is not publishing: ${cause}`,
        why: `its consumers receive no changes; during a start or a failover, this lasts less than ${STOPPED_SECONDS} s`,
        cure: advice`check again in ${String(STOPPED_SECONDS)} s; if the feed has not resumed, ${cure}`,
      },
    ];
  }
  return [
    {
      level: 'warning',
      code: 'feed-stopped',
      what: `the change feed has stopped: ${cause}`,
      why: 'its consumers receive no changes, and lose those that are compacted in the meantime',
      cure,
    },
  ];
}

function checkStorage(highest: Highest): readonly Finding[] {
  const ratio = highest('conclave_feed_storage_used_ratio');
  const isNear = ratio >= USED_RATIO;
  if (!isNear && highest('conclave_feed_stream_unlimited') === 0) return [];
  return [
    {
      level: isNear ? 'warning' : 'note',
      code: 'feed-storage',
      what: isNear
        ? `the stream of the change feed uses ${Math.round(100 * ratio)}% of the storage intended for it`
        : 'the stream of the change feed has no size or age limit',
      why: 'the feed stops when NATS is out of space',
      cure: advice`let NATS discard the oldest messages: ${LIMIT_STREAM}`,
    },
  ];
}

function checkState(highest: Highest): readonly Finding[] {
  if (highest('conclave_feed_state_too_large') === 0) return [];
  return [
    {
      level: 'warning',
      code: 'feed-state-too-large',
      what: 'the stream of the change feed cannot hold all keys',
      why: 'a new consumer cannot build its view from NATS',
      cure: advice`raise the limits of the stream to several times the size of the data: ${LIMIT_STREAM}`,
    },
  ];
}

function checkToken({ members, authEnabled }: ClusterFacts): readonly Finding[] {
  if (!members.some(({ metrics }) => metrics?.value('conclave_feed_default_token') === 1))
    return [];
  const isProtected = authEnabled || members.some(({ member }) => member.clientURLs.some(usesTls));
  return [
    {
      level: isProtected ? 'warning' : 'note',
      code: 'default-feed-token',
      what: 'NATS accepts the default token, change-me',
      why: "any client that can connect to NATS can read every change, regardless of the store's TLS and authentication",
      cure: advice`set a secret token in NATS, in --feed-nats-token-file and in the consumers. With Docker Compose, run: ${SECURE_FEED}`,
    },
  ];
}
