/** Describes a fork to the operator. */
import { hexId } from '@conclave/base';
import type { Fork } from '../types.js';

const FORK_ADVICE =
  'each side may hold writes that the other lacks, so do not delete either data directory; ' +
  'run `conclavectl doctor` with the endpoints of all members';

const OTHER_START_ADVICE =
  'every member must be restored from the same backup with the same flags; stop the members that ' +
  'were not, and run `conclavectl recover restore` on them';

const TAKEOVER_ADVICE =
  'if the failover was intended, stop the members of this site and keep their data; otherwise, stop ' +
  'the promoted standby, and this cluster serves again';

export function adviceFor({ removal, hasOtherStart }: Fork): string {
  if (removal === 'superseded') return TAKEOVER_ADVICE;
  return hasOtherStart ? OTHER_START_ADVICE : FORK_ADVICE;
}

/** The text for `Status.errors`. */
export function describeFork({ peerId, removal, hasOtherStart }: Fork): string {
  const fork = `conclave: the history has forked from that of member ${hexId(peerId)}`;
  if (removal === 'superseded')
    return `${fork}, a standby that was promoted; this member has stopped serving`;
  if (removal === 'removed')
    return `${fork}, which has removed this member; elections are suspended`;
  return hasOtherStart ? `${fork}, which started from a different state` : fork;
}
