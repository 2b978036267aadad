/**
 * Raft sends nothing between followers, and a learner without a leader sends nothing at all. A member
 * therefore sends a *notice* to each peer to which it has sent nothing for a while. A notice only
 * carries the stamps that every message has, with which members detect forks and measure round trips.
 */
import { MessageType, type RaftMessage } from '@conclave/wire';

/** To get the peer's stamps in return, it requests a watermark, which always gets a response. */
export function notice(to: number, needsResponse: boolean): RaftMessage {
  return {
    type: needsResponse ? MessageType.WATERMARK_REQUEST : MessageType.NOTICE,
    to,
    from: 0,
    term: 0,
    logTerm: 0,
    index: 0,
    commit: 0,
    reject: false,
    rejectHint: 0,
    context: 0,
    entries: [],
    snapshot: null,
    watermark: undefined,
    report: undefined,
    timeline: undefined,
    timing: undefined,
  };
}
