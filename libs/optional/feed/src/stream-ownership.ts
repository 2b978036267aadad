/**
 * Decides whether this cluster may publish to the stream, and whether the stream continues its timeline
 * (ADR 34). The store has a record of the owner, which a copy inherits. The last message names its source.
 */
import { createHash } from 'node:crypto';
import { type OwnerMember, isCopyOf, ownerRecord } from '@conclave/base';
import { areForked, copyOfSummary } from '@conclave/recovery';
import type { TimelineSummary } from '@conclave/wire';
import { FeedError } from './feed-status.js';
import { type FeedStore, isCompacted } from './feed-store.js';
import { Header } from './message.js';
import type { LastMessage } from './nats-stream.js';
import { ownerKey } from './options.js';
import type { Continuity } from './publish-session.js';
import { unescapeKey } from './subject.js';

/** The timeline of a member's log (ADR 23). A gateway has no access to it. */
export interface FeedTimeline {
  /** Identifies the last applied entry. Empty if the log has no epochs. */
  position(): string;
  /** Returns null if it is unknown whether the log has that entry. */
  contains(position: string): boolean | null;
  /** Whether this member was started as a copy, and `revision` is from before that. */
  isFromOriginal(revision: number): boolean;
  /** Excludes the revisions that a recovery skipped. */
  writesBetween(from: number, to: number): number;
}

export interface OwnershipFacts {
  readonly stream: string;
  readonly servers: readonly string[];
  readonly cluster: string;
  readonly members: readonly OwnerMember[];
  /** Null if the store has no record, which does not prove that this data has never published. */
  readonly record: string | null;
  readonly timeline: FeedTimeline | undefined;
  readonly served?: TimelineSummary | null | undefined;
  /** The default URL, which a stored record can have after a restore has given the member a derived one. */
  readonly formerPeerUrl?: string | undefined;
}

function isOwner({ members, record, formerPeerUrl }: OwnershipFacts): boolean {
  if (record === null) return false;
  const hadUrl = members.length === 1 && record.split('\n').some((line) => line === formerPeerUrl);
  return hadUrl || !isCopyOf(members, record);
}

/** The record of a cluster that has found another one publishing. It matches no member. */
export const OTHER_OWNER = 'another cluster';

const SERVER_PREFIX = 'nats=';

export function recordOf({ members, servers }: OwnershipFacts): string {
  return [ownerRecord(members), ...servers.map((url) => SERVER_PREFIX + url)].join('\n');
}

/** Identifies the addresses of a cluster, in the first part of the source header. */
export function siteOf(members: readonly OwnerMember[]): string {
  const urls = members.flatMap(({ peerURLs }) => peerURLs).sort();
  return createHash('sha256').update(urls.join()).digest('hex').slice(0, 12);
}

/**
 * Returns the source header. A gateway's position comes from a periodic report, and may precede the message.
 * It can therefore prove a fork but not its absence, and has its own part, which members ignore.
 */
export function sourceOf(
  site: string,
  timeline: FeedTimeline | undefined,
  served: TimelineSummary | null | undefined,
): string {
  const epoch = served?.epochs.at(-1);
  if (!served || epoch === undefined) return `${site}/${timeline?.position() ?? ''}`;
  return `${site}//${[served.origin, served.appliedIndex, epoch.index, epoch.id].join('.')}`;
}

function hasForkedFrom(served: TimelineSummary, source: string): boolean {
  const numbers = /\/\/(\d+)\.(\d+)\.(\d+)\.(\d+)$/.exec(source)?.slice(1).map(Number);
  if (numbers === undefined) return false;
  const [origin = 0, appliedIndex = 0, index = 0, id = 0] = numbers;
  const published = copyOfSummary({ origin, appliedIndex, epochs: [{ index, id }] });
  return areForked(published, copyOfSummary(served));
}

/** Empty if the stored message has no source header. */
function siteOfMessage({ header }: LastMessage): string {
  return header(Header.SOURCE).split('/')[0] ?? '';
}

export function foreignStream({ stream, members }: OwnershipFacts, evidence: string): FeedError {
  return new FeedError(
    'foreign',
    `stream ${stream} belongs to another cluster (${evidence}); on a copy, remove --feed-nats, or set a ` +
      'different --feed-stream and --feed-prefix. If this cluster replaces the other, stop that one and ' +
      `run: conclavectl put ${ownerKey(stream)} ${members[0]?.peerURLs[0]}`,
  );
}

/** Runs before any request to NATS, because a copy must not even create a missing stream. */
export function checkRecord(facts: OwnershipFacts): void {
  const { record } = facts;
  if (record === OTHER_OWNER) throw foreignStream(facts, 'it was found publishing');
  if (record === null || isOwner(facts)) return;
  const recorded = record.split('\n').filter((line) => line.startsWith(SERVER_PREFIX));
  const hasOwnNats =
    recorded.length > 0 && facts.servers.every((url) => !recorded.includes(SERVER_PREFIX + url));
  if (!hasOwnNats) throw foreignStream(facts, 'this data was copied from it');
}

/** Unless the record names this cluster, the last message is the only evidence. */
export function checkLastMessage(facts: OwnershipFacts, last: LastMessage): void {
  if (isOwner(facts)) return;
  if (siteOfMessage(last) === siteOf(facts.members)) return;
  const { position } = last;
  if (position.cluster !== facts.cluster)
    throw foreignStream(facts, `its ID is ${position.cluster}`);
  if (facts.record !== null || facts.timeline?.isFromOriginal(position.revision))
    throw foreignStream(facts, 'this data was copied from it');
}

/** `storeRevision` must be read linearizably, and after `last`. */
export async function continuityOf(
  { cluster, timeline, served }: OwnershipFacts,
  { position, header, payload }: LastMessage,
  store: Pick<FeedStore, 'get'>,
  storeRevision: number,
): Promise<Continuity> {
  const { type, revision } = position;
  if (position.cluster !== cluster || revision > storeRevision) return 'forked';
  if (served && hasForkedFrom(served, header(Header.SOURCE))) return 'forked';
  const isKnown = timeline?.contains(header(Header.SOURCE).split('/')[1] ?? '') ?? null;
  if (isKnown !== null) return isKnown ? 'continues' : 'forked';
  const key = unescapeKey(header(Header.KEY));
  if (!key) return 'unverified';
  try {
    const kv = await store.get(key, revision);
    if (type === 'delete') return kv === null ? 'continues' : 'forked';
    const isSame =
      kv?.modRevision === revision &&
      (header(Header.OMITTED) !== '' || Buffer.compare(kv.value, payload) === 0);
    return isSame ? 'continues' : 'forked';
  } catch (error) {
    if (isCompacted(error)) return 'unverified';
    throw error;
  }
}
