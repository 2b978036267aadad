import type { MemberSurvey } from '@conclave/wire';
import type { ApiContext } from '../context.js';

/** Collects the reports of this member, and of the connected ones that respond. */
export function survey(
  { replica, ports }: ApiContext,
  done: (reports: readonly MemberSurvey[]) => void,
): void {
  const ids = replica.machine.members.map(({ id }) => id);
  if (ports.surveyMembers === undefined)
    return done(ids.map((id) => ({ id, aheadMs: 0, serials: [], ownSerials: [] })));
  ports.surveyMembers(
    ids.filter((id) => id === replica.memberId || replica.isConnected(id)),
    done,
  );
}
