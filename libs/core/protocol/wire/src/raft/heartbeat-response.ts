/**
 * Five messages share the type HEARTBEAT_RESPONSE on the link, and differ in the fields that a heartbeat
 * response does not use. Only this file depends on that layout.
 *
 *     message             term  reject  logTerm  index    commit    rejectHint    context
 *     HEARTBEAT_RESPONSE  term  -       0        0        0         0             read context
 *       with a report     term  -       flags    applied  priority  disk latency  read context
 *     WATERMARK_REQUEST   0     no      0        0        0         0             0
 *     NOTICE              0     no      0        0        0         0             1
 *     WATERMARK_RESPONSE  0     yes     term     index    match     0             sender's term
 *
 * A release without notices takes one for a watermark request, and its response is harmless.
 */
import { assertDefined } from '@conclave/base';
import { type FollowerReport, MessageType, type RaftMessage } from './message.js';

const { HEARTBEAT_RESPONSE, NOTICE, WATERMARK_REQUEST, WATERMARK_RESPONSE } = MessageType;

const NOTICE_CONTEXT = 1;

/** A report's `logTerm` holds these flags, plus `connectedVoters` multiplied by `FLAGS_END`. */
const IS_REPORT = 1;
const CAN_LEAD = 2;
const HOLDS_LEADER = 4;
const HAS_YIELDED = 8;
const FLAGS_END = 256;

const UNUSED = { logTerm: 0, index: 0, commit: 0, rejectHint: 0, reject: false };

/** Returns the type that a message has on the link. */
export function linkTypeOf(type: MessageType): MessageType {
  const isPacked = type === WATERMARK_REQUEST || type === WATERMARK_RESPONSE || type === NOTICE;
  return isPacked ? HEARTBEAT_RESPONSE : type;
}

/** Returns the fields that a message of the link type HEARTBEAT_RESPONSE is encoded with. */
export function packHeartbeatResponse(m: RaftMessage): RaftMessage {
  const type = HEARTBEAT_RESPONSE;
  if (m.type === type) return m.report === undefined ? m : packReport(m, m.report);
  if (m.type !== WATERMARK_RESPONSE) {
    return { ...m, ...UNUSED, type, term: 0, context: m.type === NOTICE ? NOTICE_CONTEXT : 0 };
  }
  const { term, index, match, senderTerm } = assertDefined(m.watermark, 'has a watermark');
  const fields = { logTerm: term, index, commit: match, rejectHint: 0, context: senderTerm };
  return { ...m, ...fields, type, term: 0, reject: true };
}

/** The inverse of `packHeartbeatResponse`. */
export function unpackHeartbeatResponse(m: RaftMessage): RaftMessage {
  if (m.term !== 0) {
    return (m.logTerm & IS_REPORT) === 0 ? m : { ...m, ...UNUSED, report: unpackReport(m) };
  }
  if (!m.reject) {
    const type = m.context === NOTICE_CONTEXT ? NOTICE : WATERMARK_REQUEST;
    return { ...m, ...UNUSED, type, context: 0 };
  }
  const watermark = { term: m.logTerm, index: m.index, senderTerm: m.context, match: m.commit };
  return { ...m, ...UNUSED, type: WATERMARK_RESPONSE, context: 0, watermark };
}

function packReport(m: RaftMessage, report: FollowerReport): RaftMessage {
  const flags =
    IS_REPORT |
    (report.canLead ? CAN_LEAD : 0) |
    (report.holdsLeader ? HOLDS_LEADER : 0) |
    (report.hasYielded ? HAS_YIELDED : 0);
  return {
    ...m,
    logTerm: report.connectedVoters * FLAGS_END + flags,
    index: report.appliedIndex,
    commit: report.priority,
    rejectHint: report.diskLatencyMs,
  };
}

function unpackReport({ logTerm, index, commit, rejectHint }: RaftMessage): FollowerReport {
  return {
    priority: commit,
    diskLatencyMs: rejectHint,
    appliedIndex: index,
    connectedVoters: Math.floor(logTerm / FLAGS_END),
    canLead: (logTerm & CAN_LEAD) !== 0,
    holdsLeader: (logTerm & HOLDS_LEADER) !== 0,
    hasYielded: (logTerm & HAS_YIELDED) !== 0,
  };
}
