import { Status } from '@conclave/base';
import type { MemberSurvey } from '@conclave/wire';
import type { UnaryCall } from '../call/unary-call.js';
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

/** Calls `enable`, or fails the call if authentication would cut off a gateway of any member. */
export function unlessGatewayIsCutOff(api: ApiContext, call: UnaryCall, enable: () => void): void {
  survey(api, (reports) => {
    if (call.isFinished) return;
    const obstacle = reports.find((one) => one.authObstacle)?.authObstacle;
    if (obstacle === undefined) enable();
    else call.end(Status.FAILED_PRECONDITION, obstacle);
  });
}
