/** Sends a request to all members, and merges their events. */
import { escapeText, hexId } from '@conclave/base';
import type { ClientError } from '@conclave/sdk';
import { type ClusterEvent, ClusterEventType, type Member } from '@conclave/wire';

export interface MemberResponses<T> {
  readonly responses: readonly { readonly name: string; readonly response: T }[];
  /** Names the members that did not respond. Empty if there are none. */
  readonly omissions: string;
}

export const REQUEST_TIMEOUT_MS = 4_000;

/** Sends one request to every member that has ever started. Rejects only if none responds. */
export async function requestFromMembers<T>(
  members: readonly Member[],
  request: (memberID: bigint) => Promise<T>,
): Promise<MemberResponses<T>> {
  const started = members.filter(({ clientURLs }) => clientURLs.length > 0);
  const results = await Promise.allSettled(started.map(({ ID }) => request(ID)));
  const responses: { name: string; response: T }[] = [];
  const failures: { name: string; error: ClientError }[] = [];
  for (const [i, result] of results.entries()) {
    const member = started[i] as Member;
    const name = escapeText(member.name) || hexId(member.ID);
    if (result.status === 'fulfilled') responses.push({ name, response: result.value });
    else failures.push({ name, error: result.reason as ClientError });
  }
  const cause = failures.find(({ error }) => error.code === 'permission-denied') ?? failures[0];
  if (responses.length === 0 && cause !== undefined) throw cause.error;
  const names = failures.map(({ name }) => name).join(', ');
  return { responses, omissions: names && `No response from ${names}.` };
}

// Merges the members' events into one list. Several members observe each election and
// membership change. The earliest observation counts, because a partitioned member observes it late.

export interface TimelineRow {
  readonly key: string;
  readonly timeMs: number;
  readonly kind: 'Election' | 'Start' | 'Stop' | 'Membership';
  readonly text: string;
  readonly isWarning: boolean;
}

/** Returns the newest event first. Types from later releases are omitted. */
export function timelineRows(
  histories: readonly (readonly ClusterEvent[])[],
  members: readonly Member[],
): TimelineRow[] {
  const events = histories.flat().toSorted((a, b) => a.timeMs - b.timeMs);
  // A member has no name yet when it is added.
  const names = new Map<bigint, string>();
  for (const { memberID, name } of events) if (name !== '') names.set(memberID, name);
  for (const { ID, name } of members) if (name !== '') names.set(ID, name);
  const rows = new Map<string, TimelineRow>();
  for (const event of events) {
    const key = keyOf(event);
    const description = describe(event, escapeText(names.get(event.memberID) ?? ''));
    if (description === null || rows.has(key)) continue;
    const [kind, text] = description;
    rows.set(key, { key, timeMs: event.timeMs, kind, text, isWarning: event.unclean });
  }
  return [...rows.values()].toReversed();
}

function keyOf({ type, memberID, timeMs, term, peerURLs }: ClusterEvent): string {
  if (type === ClusterEventType.STARTED || type === ClusterEventType.STOPPED)
    return `${type} ${memberID} ${timeMs}`;
  return `${type} ${memberID} ${term} ${type === ClusterEventType.MEMBER_UPDATED ? peerURLs.join() : ''}`;
}

function describe(
  event: ClusterEvent,
  name: string,
): readonly [TimelineRow['kind'], string] | null {
  const id = hexId(event.memberID);
  const short = name || id;
  // A replacement has the name of its predecessor, so membership changes also show the ID.
  const full = name === '' ? id : `${name} (${id})`;
  const urls = escapeText(event.peerURLs.join(', '));
  switch (event.type) {
    case ClusterEventType.STARTED: {
      const verb = event.unclean ? 'restarted after an unclean shutdown' : 'started';
      return ['Start', `${short} ${verb} (version ${escapeText(event.version)})`];
    }
    case ClusterEventType.STOPPED:
      return ['Stop', `${short} stopped`];
    case ClusterEventType.LEADER_ELECTED:
      return ['Election', `${short} was elected leader in term ${event.term}`];
    case ClusterEventType.MEMBER_ADDED:
      return [
        'Membership',
        `${full} was added as a ${event.isLearner ? 'learner' : 'voting member'} at ${urls}`,
      ];
    case ClusterEventType.MEMBER_PROMOTED:
      return ['Membership', `${full} was promoted to a voting member`];
    case ClusterEventType.MEMBER_UPDATED:
      return ['Membership', `${full} moved to ${urls}`];
    case ClusterEventType.MEMBER_REMOVED:
      return ['Membership', `${full} was removed`];
    default:
      return null;
  }
}
