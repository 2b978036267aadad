/** The Maintenance service: Status, Alarm, Hash, HashKV, Defragment and MoveLeader. */
import { EMPTY_BYTES, type MetricName } from '@conclave/base';
import {
  AlarmType,
  DefragmentRequest,
  HashKVRequest,
  HashKVResponse,
  HashRequest,
  HashResponse,
  MoveLeaderRequest,
  RequestField,
  StatusRequest,
  StatusResponse,
} from '@conclave/wire';
import type { Alarm } from '@conclave/statemachine';
import { type ApiContext, wireBytes } from '../context.js';
import { failureOf } from '../error-table.js';
import type { UnaryCall } from '../call/unary-call.js';

/** Served locally, without a quorum. */
export function status(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  StatusRequest.decode(body);
  api.reply(call, StatusResponse.encode(statusOf(api)));
}

/** Returns the status without its header. */
export function statusOf(api: ApiContext): StatusResponse {
  const { replica, options } = api;
  const { total, inUse } = api.ports.sizeBytes();
  const errors = replica.machine.alarms.map(alarmText);
  if (replica.machine.importPhase !== 'none') errors.push(failureOf('importing').message);
  if (replica.isDiskStalled) errors.push('conclave: the disk has stalled');
  if (replica.leaderId === 0n) errors.unshift(failureOf('no-leader').message);
  return StatusResponse.create({
    version: options.reportedVersion,
    dbSize: total,
    leader: replica.leaderId,
    raftIndex: replica.commitIndex,
    raftTerm: replica.term,
    raftAppliedIndex: replica.appliedIndex,
    errors,
    dbSizeInUse: inUse,
    isLearner: replica.isLearner,
    storageVersion: replica.machine.clusterVersion,
    dbSizeQuota: wireBytes(api.quotaBytes),
    downgradeInfo: { enabled: false, targetVersion: '' },
  });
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
  api.write(call, RequestField.ALARM, body, (response) => api.reply(call, response));
}

export function hashKv(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { revision } = HashKVRequest.decode(body);
  const startMs = api.replica.nowMs;
  api.replica.machine.store.hashKv(revision, (result) => {
    recordHashDuration(api, 'etcd_mvcc_hash_rev_duration_seconds', startMs);
    if (call.isFinished) return;
    if (!result.ok) return call.fail(result.code);
    const { hash, hashRevision, compactRevision } = result;
    const response = HashKVResponse.create({ hash, hashRevision, compactRevision });
    call.reply(api.encodeResponse(result.revision, HashKVResponse.encode(response)));
  });
}

function recordHashDuration(
  api: ApiContext,
  metric: MetricName<'histogram'>,
  startMs: number,
): void {
  api.ports.probe.observe(metric, (api.replica.nowMs - startMs) / 1_000);
}

/** etcd leaves the hashed content unspecified. Here it equals HashKV at the current revision. */
export function hash(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  HashRequest.decode(body);
  const startMs = api.replica.nowMs;
  api.replica.machine.store.hashKv(0, (result) => {
    recordHashDuration(api, 'etcd_mvcc_hash_duration_seconds', startMs);
    if (call.isFinished) return;
    if (!result.ok) return call.fail(result.code);
    const response = HashResponse.create({ hash: result.hash });
    call.reply(api.encodeResponse(result.revision, HashResponse.encode(response)));
  });
}

/**
 * Reclaims the space of past compactions immediately, which otherwise happens in the background.
 * Responds without a header when that is done, or after half of the timeout, in which case the work
 * continues.
 */
export function defragment(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  DefragmentRequest.decode(body);
  const respond = (): void => {
    if (!call.isFinished) call.reply(EMPTY_BYTES);
  };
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
