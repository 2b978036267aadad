/** Encodes and decodes the `members` frame, in which a member reports its state to a gateway. */
import { assertLe, fromByteString, toByteString } from '@conclave/base';
import type { ByteReader } from '../format/byte-reader.js';
import type { ByteWriter } from '../format/byte-writer.js';
import { putSummary, readSummary } from '../raft/timeline.js';
import { QUOTA_PREFIX_BYTES_MAX } from '../quota-constants.js';
import { PRIORITY_LEVELS } from '../priorities.js';
import { FrameType, NAME_BYTES_MAX, putUrls, readUrls, truncate } from './fields-codec.js';
import type { LinkMember, MembersFrame } from './frame.js';
import { Revocations } from '../generated/index.js';
import { REVOCATIONS_BYTES_MAX } from '../revocations.js';

const MEMBERS_MAX = 1_024;
const PRIORITIES_MAX = 1_024;
const URLS_MAX = 64;
/** A member adds the revocations that it has saved to those of the cluster. */
const REVOKED_BYTES_MAX = 8 * REVOCATIONS_BYTES_MAX;

export function putMembers(frame: MembersFrame, w: ByteWriter): void {
  assertLe(frame.members.length, MEMBERS_MAX, 'members in a frame');
  const { commitDelayMs = 0, timeline, recoveryStamp, isAuthEnabled, priorities } = frame;
  if (frame.revocations !== undefined) {
    w.u8(FrameType.REVOCATIONS);
    w.bytes(Revocations.encode(frame.revocations));
  }
  if (priorities !== undefined) {
    w.u8(FrameType.PRIORITIES);
    w.number(priorities.length);
    for (const { prefix, priority } of priorities) {
      w.bytes(fromByteString(prefix));
      w.u8(PRIORITY_LEVELS.indexOf(priority));
    }
  }
  if (isAuthEnabled !== undefined) {
    w.u8(FrameType.AUTH_STATE);
    w.bool(isAuthEnabled);
  }
  if (recoveryStamp !== undefined) {
    w.u8(FrameType.RECOVERY_STAMP);
    w.number(recoveryStamp);
  }
  if (timeline !== undefined) {
    w.u8(FrameType.TIMELINE_SUMMARY);
    putSummary(timeline, w);
  }
  if (commitDelayMs > 0) {
    w.u8(FrameType.COMMIT_DELAY);
    w.number(commitDelayMs);
  }
  w.u8(frame.appliedIndex === 0 ? FrameType.MEMBERS : FrameType.MEMBERS_DATED);
  w.number(frame.term);
  w.u64(frame.leaderId);
  if (frame.appliedIndex > 0) {
    w.number(frame.appliedTerm);
    w.number(frame.appliedIndex);
  }
  w.number(frame.members.length);
  for (const member of frame.members) {
    w.u64(member.id);
    w.bool(member.learner);
    w.string(truncate(member.name, NAME_BYTES_MAX));
    putUrls(member.linkUrls, URLS_MAX, w);
  }
}

/** `type` is the frame's first byte. */
export function readMembers(r: ByteReader, type: number): MembersFrame {
  if (type !== FrameType.REVOCATIONS) return readWithPriorities(r, type);
  const revocations = Revocations.decode(r.view(REVOKED_BYTES_MAX));
  return { ...readWithPriorities(r, r.u8()), revocations };
}

function readWithPriorities(r: ByteReader, type: number): MembersFrame {
  if (type !== FrameType.PRIORITIES) return readWithAuthState(r, type);
  const priorities = Array.from({ length: r.count(PRIORITIES_MAX, 2) }, () => ({
    prefix: toByteString(r.view(QUOTA_PREFIX_BYTES_MAX)),
    priority: PRIORITY_LEVELS[r.u8()] ?? r.fail('unknown priority'),
  }));
  return { ...readWithAuthState(r, r.u8()), priorities };
}

function readWithAuthState(r: ByteReader, type: number): MembersFrame {
  if (type !== FrameType.AUTH_STATE) return readWithStamp(r, type);
  const isAuthEnabled = r.bool();
  return { ...readWithStamp(r, r.u8()), isAuthEnabled };
}

function readWithStamp(r: ByteReader, type: number): MembersFrame {
  if (type !== FrameType.RECOVERY_STAMP) return readWithTimeline(r, type);
  const recoveryStamp = r.number();
  return { ...readWithTimeline(r, r.u8()), recoveryStamp };
}

function readWithTimeline(r: ByteReader, type: number): MembersFrame {
  if (type !== FrameType.TIMELINE_SUMMARY) return readWithLatency(r, type);
  const timeline = readSummary(r);
  return { ...readWithLatency(r, r.u8()), timeline };
}

function readWithLatency(r: ByteReader, type: number): MembersFrame {
  if (type !== FrameType.COMMIT_DELAY) return readMemberList(r, type);
  const commitDelayMs = r.number();
  if (commitDelayMs === 0) r.fail('the commit delay must not be 0');
  return { ...readMemberList(r, r.u8()), commitDelayMs };
}

function readMemberList(r: ByteReader, type: number): MembersFrame {
  const dated = type === FrameType.MEMBERS_DATED;
  if (!dated && type !== FrameType.MEMBERS) r.fail(`unknown frame type ${type}`);
  const term = r.number();
  const leaderId = r.u64();
  const appliedTerm = dated ? r.number() : 0;
  const appliedIndex = dated ? r.number() : 0;
  if (dated && appliedIndex === 0) r.fail('the membership index must not be 0');
  const count = r.count(MEMBERS_MAX, 11);
  const members: LinkMember[] = [];
  for (let i = 0; i < count; i++) {
    const id = r.u64();
    if (id === 0n) r.fail('member ID must not be 0');
    const learner = r.bool();
    const name = r.string(NAME_BYTES_MAX);
    members.push({ id, name, linkUrls: readUrls(URLS_MAX, r), learner });
  }
  return { type: 'members', term, leaderId, appliedTerm, appliedIndex, members };
}
