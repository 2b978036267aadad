/** The Quota service, which manages the quotas by key prefix. */
import { isValidQuota } from '@conclave/statemachine';
import {
  type Priority,
  QuotaListRequest,
  QuotaListResponse,
  QuotaRemoveRequest,
  QuotaSetRequest,
  RequestField,
} from '@conclave/wire';
import type { UnaryCall } from '../call/unary-call.js';
import type { ApiContext } from '../context.js';

export function quotaSet(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  if (!isValidQuota(QuotaSetRequest.decode(body))) return call.fail('invalid-quota');
  api.write(call, RequestField.QUOTA_SET, body);
}

export function quotaRemove(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  QuotaRemoveRequest.decode(body);
  api.write(call, RequestField.QUOTA_REMOVE, body);
}

export function quotaList(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  if (QuotaListRequest.decode(body).serializable) listWhenCounted(api, call);
  else api.linearizable(call, listWhenCounted);
}

function listWhenCounted(api: ApiContext, call: UnaryCall): void {
  const { usage } = api.replica.machine.quotas;
  if (usage.isCounted) list(api, call);
  else usage.whenCounted(() => list(api, call));
}

function list(api: ApiContext, call: UnaryCall): void {
  const quotas = api.replica.machine.quotas.usage.list.map((usage) => ({
    limits: usage.limits,
    usedBytes: usage.bytes,
    usedKeys: usage.keys,
    historyBytes: usage.historyBytes,
    writes: usage.writes,
    writtenBytes: usage.writtenBytes,
    recentRejections: api.quotas.rejections.recent(usage),
  }));
  const sizeLimit = (priority: Priority): number => api.quotas.dbSizeLimit(priority) ?? 0;
  const response = QuotaListResponse.create({
    quotas,
    dbSizeInUse: api.ports.sizeBytes().inUse,
    lowPriorityDbSizeLimit: sizeLimit('low'),
    normalPriorityDbSizeLimit: sizeLimit('normal'),
  });
  api.reply(call, QuotaListResponse.encode(response));
}
