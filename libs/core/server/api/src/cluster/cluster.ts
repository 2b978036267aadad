/**
 * The Cluster service: lists and changes the membership. Its response headers have no revision.
 *
 * The caller's permission and the cluster's health are checked each time that a change is proposed.
 * Everything else is checked when it is applied, identically on every member. Only the client's
 * deadline limits a change.
 */
import { parsePeerUrls } from '@conclave/base';
import {
  type Codec,
  type Member,
  MemberAddRequest,
  MemberAddResponse,
  MemberListRequest,
  MemberListResponse,
  MemberPromoteRequest,
  MemberPromoteResponse,
  MemberRemoveRequest,
  MemberRemoveResponse,
  MemberUpdate,
  MemberUpdateRequest,
  MemberUpdateResponse,
  RequestField,
} from '@conclave/wire';
import type { ApiContext } from '../context.js';
import { type ApiErrorCode, failureOf } from '../error-table.js';
import { forwardUnary } from '../forwarding/to-leader.js';
import {
  type MembershipChange,
  addition,
  mayAdd,
  mayPromote,
  mayRemove,
  promotion,
  proposeChange,
  removal,
} from './membership-change.js';
import type { UnaryCall } from '../call/unary-call.js';
import { pollUntil } from '../forwarding/member-link.js';

/** The timeout if the client sets none. It is longer than any client waits. */
const TIMEOUT_MS = 3_600_000;
/** How often to check whether a demoted voter has been removed. */
const REMOVAL_POLL_MS = 10;

export function memberList(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const respond = (): void => replyWithMembers(api, call, MemberListResponse);
  if (MemberListRequest.decode(body).linearizable) api.linearizable(call, respond);
  else respond();
}

export function memberAdd(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { peerURLs, isLearner } = MemberAddRequest.decode(body);
  const urls = parsePeerUrls(peerURLs);
  if (urls === null) return call.fail('bad-member-urls');
  // The quorum would need the new voter, which could never receive the data.
  if (!isLearner && api.ports.isOnlyCopyDamaged?.() === true) return call.fail('only-copy-damaged');
  const ID = api.ports.newMemberId(urls);
  const step = (): MembershipChange => addition(ID, urls, isLearner);
  change(
    api,
    call,
    step,
    () => mayAdd(api, isLearner),
    () => {
      const member: Member = { ID, name: '', peerURLs: [...urls], clientURLs: [], isLearner };
      const response = MemberAddResponse.create({ member, members: membersOf(api) });
      api.replyWithoutRevision(call, MemberAddResponse.encode(response));
    },
  );
}

export function memberRemove(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { ID } = MemberRemoveRequest.decode(body);
  const rejection = mayRemove(api, ID);
  if (rejection !== null) return call.fail(rejection);
  // No member has ID 0, so there is nothing to propose.
  if (ID === 0n) return call.fail('member-not-found');
  if (ID === api.replica.memberId) {
    api.ownRemovals = [...api.ownRemovals.filter(({ isFinished }) => !isFinished), call];
  }
  const remove = (): void => {
    const respond = (): void => replyWithMembers(api, call, MemberRemoveResponse);
    const step = (): MembershipChange => removal(api.replica.machine, ID);
    change(
      api,
      call,
      step,
      () => mayRemove(api, ID),
      () => whenRemoved(api, call, ID, respond),
    );
  };
  const successor = requiredSuccessor(api, ID);
  if (successor === null) return remove();
  api.replica.transferLeader(
    successor,
    Math.min(changeTimeoutMs(call), api.requestTimeoutMs),
    (error) => {
      if (error !== null) call.fail(error);
      else if (!call.isFinished) remove();
    },
  );
}

/** Responds to the calls that remove this member. It may exit without ever applying the removal. */
export function confirmOwnRemoval(api: ApiContext): void {
  const members = membersOf(api).filter(({ ID }) => ID !== api.replica.memberId);
  const response = MemberRemoveResponse.encode({ header: null, members });
  for (const call of api.ownRemovals)
    if (!call.isFinished) api.replyWithoutRevision(call, response);
}

/**
 * Waits for the leader to remove a demoted voter, which it does once the joint configuration has
 * ended. The response must wait, because the operator may stop the member as soon as it arrives.
 */
function whenRemoved(api: ApiContext, call: UnaryCall, id: bigint, respond: () => void): void {
  const { replica } = api;
  const timing = { intervalMs: REMOVAL_POLL_MS, timeoutMs: changeTimeoutMs(call) };
  const done = (isRemoved: boolean): void => (isRemoved ? respond() : call.fail('timeout'));
  call.hold(() => pollUntil(replica, timing, () => replica.machine.isRemoved(id), done));
}

/**
 * Returns the member that must become leader before `id` is removed, or null if no transfer is
 * needed.
 *
 * If the leader of two voters removes itself, only it knows that the removal is committed. If it
 * were then partitioned, the other voter would wait for its vote forever. So the remaining voter
 * becomes leader first.
 */
function requiredSuccessor(api: ApiContext, id: bigint): bigint | null {
  const { leaderId, machine } = api.replica;
  const voters = machine.members.filter((member) => !member.isLearner);
  if (id !== leaderId || voters.length !== 2) return null;
  return voters.find((member) => member.id !== id)?.id ?? null;
}

export function memberPromote(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { ID } = MemberPromoteRequest.decode(body);
  const respond = (): void => replyWithMembers(api, call, MemberPromoteResponse);
  if (!api.replica.isLeader) {
    const onResponse = (response: MemberPromoteResponse): void => {
      const own = MemberPromoteResponse.encode({ ...response, header: null });
      api.replyWithoutRevision(call, own);
    };
    // If the first response was lost, a retry finds that the member has already been promoted.
    const isDone = 'member-not-learner';
    const done = (): void => api.linearizable(call, respond);
    const isLearner = (): boolean =>
      api.replica.machine.members.some((member) => member.id === ID && member.isLearner);
    const wasLearner = isLearner();
    const serve = (): void =>
      api.linearizable(call, () =>
        wasLearner && !isLearner() && !api.replica.machine.isRemoved(ID)
          ? respond()
          : memberPromote(api, call, body),
      );
    const codec = MemberPromoteResponse;
    return forwardUnary(api, call, body, { codec, onResponse, serve, repeated: { isDone, done } });
  }
  const { probe } = api.ports;
  const check = (): ApiErrorCode | null => {
    const error = mayPromote(api, ID);
    if (error === null || error === 'not-leader') return error;
    probe.count('etcd_server_learner_promote_failures', 1, { Reason: failureOf(error).message });
    return error;
  };
  const promoted = (): void => {
    probe.count('etcd_server_learner_promote_successes');
    respond();
  };
  // Only the next leader can repeat the check.
  change(
    api,
    call,
    () => promotion(ID),
    check,
    promoted,
    () => memberPromote(api, call, body),
  );
}

/** Proposed as a normal entry, because it does not change the Raft configuration. */
export function memberUpdate(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { ID, peerURLs } = MemberUpdateRequest.decode(body);
  const urls = parsePeerUrls(peerURLs);
  if (urls === null) return call.fail('bad-member-urls');
  const update = MemberUpdate.encode({ memberID: ID, peerUrls: [...urls] });
  const request = { field: RequestField.MEMBER_UPDATE, body: update };
  call.hold(() =>
    api.proposeAsCaller(call.headers, request, changeTimeoutMs(call), (result) => {
      api.settle(call, result, () => replyWithMembers(api, call, MemberUpdateResponse));
    }),
  );
}

function change(
  api: ApiContext,
  call: UnaryCall,
  step: () => MembershipChange,
  mayChange: () => ApiErrorCode | null,
  done: () => void,
  notLeader = (): void => call.fail('not-leader'),
): void {
  // A configuration entry has no user whose permission apply could check.
  const check = (): ApiErrorCode | null =>
    api.access.checkMethod(call.row.permission, call.headers) ?? mayChange();
  call.hold(() =>
    proposeChange(api, step, check, changeTimeoutMs(call), (result) => {
      if (result.ok) api.settle(call, result, done);
      else if (result.code === 'not-leader') notLeader();
      else call.fail(result.code);
    }),
  );
}

function replyWithMembers(
  api: ApiContext,
  call: UnaryCall,
  codec: Codec<MemberListResponse>,
): void {
  api.replyWithoutRevision(call, codec.encode({ header: null, members: membersOf(api) }));
}

function changeTimeoutMs(call: UnaryCall): number {
  return Math.min(call.headers.timeoutMs ?? TIMEOUT_MS, TIMEOUT_MS);
}

/** Returns the members in their wire form, sorted by ID. */
export function membersOf(api: ApiContext): Member[] {
  return api.replica.machine.members.map((member) => ({
    ID: member.id,
    name: member.name,
    peerURLs: [...member.peerURLs],
    clientURLs: [...member.clientURLs],
    isLearner: member.isLearner,
  }));
}
