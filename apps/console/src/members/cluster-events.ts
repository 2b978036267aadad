/**
 * Merges the members' event histories into one timeline. Several members observe each election and
 * membership change. The earliest observation counts, because a partitioned member observes it late.
 */
import { escapeText, hexId } from '@conclave/base';
import { type ClusterEvent, ClusterEventType, type Member } from '@conclave/wire';

export interface TimelineRow {
  readonly key: string;
  readonly timeMs: number;
  readonly kind: 'Election' | 'Start' | 'Stop' | 'Membership';
  readonly text: string;
  readonly isWarning: boolean;
}

const {
  STARTED,
  STOPPED,
  LEADER_ELECTED,
  MEMBER_ADDED,
  MEMBER_PROMOTED,
  MEMBER_UPDATED,
  MEMBER_REMOVED,
} = ClusterEventType;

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
  if (type === STARTED || type === STOPPED) return `${type} ${memberID} ${timeMs}`;
  return `${type} ${memberID} ${term} ${type === MEMBER_UPDATED ? peerURLs.join() : ''}`;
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
    case STARTED: {
      const verb = event.unclean ? 'restarted after an unclean shutdown' : 'started';
      return ['Start', `${short} ${verb} (version ${escapeText(event.version)})`];
    }
    case STOPPED:
      return ['Stop', `${short} stopped`];
    case LEADER_ELECTED:
      return ['Election', `${short} was elected leader in term ${event.term}`];
    case MEMBER_ADDED:
      return [
        'Membership',
        `${full} was added as a ${event.isLearner ? 'learner' : 'voting member'} at ${urls}`,
      ];
    case MEMBER_PROMOTED:
      return ['Membership', `${full} was promoted to a voting member`];
    case MEMBER_UPDATED:
      return ['Membership', `${full} moved to ${urls}`];
    case MEMBER_REMOVED:
      return ['Membership', `${full} was removed`];
    default:
      return null;
  }
}
