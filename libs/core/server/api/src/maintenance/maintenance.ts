/** The unary methods of the Maintenance service. */
import { EMPTY_BYTES, type MetricName } from '@conclave/base';
import {
  AlarmRequest,
  AlarmType,
  DefragmentRequest,
  DowngradeAction,
  DowngradeRequest,
  DowngradeResponse,
  HashKVRequest,
  HashKVResponse,
  HashRequest,
  HashResponse,
  MaintenanceService,
  MoveLeaderRequest,
  RequestField,
  type StatusErrorDetail,
  StatusErrorKind,
  StatusRequest,
  StatusResponse,
} from '@conclave/wire';
import { describeFork } from '@conclave/replica';
import type { Alarm } from '@conclave/statemachine';
import { type ApiContext, wireBytes } from '../context.js';
import { failureOf } from '../error-table.js';
import type { UnaryCall } from '../call/unary-call.js';
import { serveAtMember } from '../forwarding/to-member.js';

/** Served locally, without a quorum. */
export function status(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { withErrorDetails } = StatusRequest.decode(body);
  const response = statusOf(api);
  if (!withErrorDetails) response.errorDetails = [];
  api.reply(call, StatusResponse.encode(response));
}

/** Returns the status without its header. */
export function statusOf(api: ApiContext): StatusResponse {
  const { replica, options } = api;
  const { total, inUse } = api.ports.sizeBytes();
  return StatusResponse.create({
    version: options.reportedVersion,
    dbSize: total,
    leader: replica.leaderId,
    raftIndex: replica.commitIndex,
    raftTerm: api.reportedTerm,
    raftAppliedIndex: replica.appliedIndex,
    ...errorsOf(api),
    dbSizeInUse: inUse,
    isLearner: replica.isLearner,
    storageVersion: replica.machine.clusterVersion,
    dbSizeQuota: wireBytes(api.quotaBytes),
    downgradeInfo: { enabled: false, targetVersion: '' },
  });
}

function errorsOf({ replica }: ApiContext): Pick<StatusResponse, 'errors' | 'errorDetails'> {
  const errors = replica.machine.alarms.map(alarmText);
  if (replica.leaderId === 0n) errors.unshift(failureOf('no-leader').message);
  const errorDetails: StatusErrorDetail[] = [];
  const add = (kind: StatusErrorKind, text: string, peerID = 0n): void => {
    errorDetails.push({ index: errors.length, kind, peerID });
    errors.push(text);
  };
  const { MIGRATING, DISK_STALLED, FORKED } = StatusErrorKind;
  if (replica.machine.importPhase !== 'none') add(MIGRATING, failureOf('importing').message);
  if (replica.isDiskStalled) add(DISK_STALLED, 'conclave: the disk has stalled');
  for (const fork of replica.timeline.forks) add(FORKED, describeFork(fork), fork.peerId);
  return { errors, errorDetails };
}

/** Formats an alarm as etcd does, with a trailing space and without zero fields. */
function alarmText({ memberId, alarm }: Alarm): string {
  const member = memberId === 0n ? '' : `memberID:${memberId} `;
  const name =
    alarm === AlarmType.NOSPACE ? 'NOSPACE' : alarm === AlarmType.CORRUPT ? 'CORRUPT' : `${alarm}`;
  return `${member}alarm:${name} `;
}

/** All three actions, including GET, go through the log. */
export function alarm(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  AlarmRequest.decode(body);
  api.write(call, RequestField.ALARM, body);
}

export function hashKV(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { revision } = HashKVRequest.decode(body);
  replyWithHash(api, call, revision, 'etcd_mvcc_hash_rev_duration_seconds', HashKVResponse);
}

/** etcd leaves the hashed content unspecified. Here it equals HashKV at the current revision. */
export function hash(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  HashRequest.decode(body);
  replyWithHash(api, call, 0, 'etcd_mvcc_hash_duration_seconds', HashResponse);
}

function replyWithHash(
  api: ApiContext,
  call: UnaryCall,
  revision: number,
  metric: MetricName<'histogram'>,
  codec: { encode(response: HashKVResponse): Uint8Array },
): void {
  const startMs = api.replica.nowMs;
  api.replica.machine.store.hashKv(revision, (result) => {
    api.ports.probe.observe(metric, (api.replica.nowMs - startMs) / 1_000);
    if (!result.ok) return call.fail(result.code);
    call.reply(api.encodeResponse(result.revision, codec.encode({ ...result, header: null })));
  });
}

/**
 * Reclaims the space of past compactions immediately, which otherwise happens in the background.
 * Responds without a header when that is done, or after half of the timeout, in which case the work
 * continues.
 */
export function defragment(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  DefragmentRequest.decode(body);
  const respond = (): void => call.reply(EMPTY_BYTES);
  const timeoutMs = Math.min(call.headers.timeoutMs ?? api.requestTimeoutMs, api.requestTimeoutMs);
  call.hold(() => api.replica.after(timeoutMs / 2, respond));
  api.replica.freeSpace(respond);
}

export function moveLeader(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { targetID } = MoveLeaderRequest.decode(body);
  const { replica } = api;
  if (!replica.isLeader) return call.fail('not-leader');
  const target = replica.machine.members.find((member) => member.id === targetID);
  if (target === undefined || target.isLearner) return call.fail('bad-transferee');
  const timeoutMs = Math.min(call.headers.timeoutMs ?? api.requestTimeoutMs, api.requestTimeoutMs);
  replica.transferLeader(targetID, timeoutMs, (error) => {
    if (error === null) call.reply(EMPTY_BYTES);
    else call.fail(error);
  });
}

/** MoveLeader for clients that do not know the leader. etcd's method works only on the leader. */
export function moveLeaderFromAnywhere(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { leaderId } = api.replica;
  if (leaderId === 0n) return call.fail('no-leader');
  const { path: method } = MaintenanceService.moveLeader;
  serveAtMember(api, call, leaderId, body, () => moveLeader(api, call, body), { method });
}

/**
 * Maintenance/Downgrade: validates requests as etcd 3.6 does, but never starts a downgrade.
 *
 * The target that etcd would accept, the previous minor version, is rejected as unsupported, because
 * success would promise that an older version can read this data. Compatibility depends only on the
 * feature number (ADR 7). As in etcd 3.6, cancelling succeeds when no downgrade is in progress.
 */
export function downgrade(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { action, version } = DowngradeRequest.decode(body);
  if (action === DowngradeAction.VALIDATE || action === DowngradeAction.ENABLE) {
    if (!/^\d+\.\d+(\.\d+)?$/.test(version)) return call.fail('downgrade-format');
  } else if (action !== DowngradeAction.CANCEL) return call.fail('unknown-method');
  api.linearizable(call, () => {
    const { clusterVersion } = api.replica.machine;
    if (clusterVersion === '') return call.fail('cluster-version-not-found');
    const [major, minor] = clusterVersion.split('.');
    if (action !== DowngradeAction.CANCEL) {
      const isPrevious = `${version}.`.startsWith(`${major}.${Number(minor) - 1}.`);
      return call.fail(isPrevious ? 'downgrade-unsupported' : 'downgrade-target');
    }
    const response = DowngradeResponse.create({ version: `${major}.${minor}` });
    api.reply(call, DowngradeResponse.encode(response));
  });
}
