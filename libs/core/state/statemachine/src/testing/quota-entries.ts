/** Log entries for tests of quotas. */
import { fromByteString } from '@conclave/base';
import {
  ClusterMemberAttrSetRequest,
  type Entry,
  FeatureSet,
  QuotaRemoveRequest,
  QuotaSetRequest,
  RequestField,
} from '@conclave/wire';
import { Feature } from '../features.js';
import type { LogWriter } from './member.js';

/** Returns the entries that start a one-member cluster with quotas enabled. */
export function withQuotas(log: LogWriter): Entry[] {
  const feature = Feature.ISOLATION;
  const publish = { memberID: 1n, memberAttributes: { name: 'one', clientUrls: [] }, feature };
  return [
    log.add(1n),
    log.message(RequestField.CLUSTER_MEMBER_ATTR_SET, ClusterMemberAttrSetRequest, publish),
    log.message(RequestField.FEATURE_SET, FeatureSet, { feature }),
  ];
}

export function setQuota(log: LogWriter, prefix: string, fields: Partial<QuotaSetRequest>): Entry {
  const request = { ...fields, prefix: fromByteString(prefix) };
  return log.message(RequestField.QUOTA_SET, QuotaSetRequest, request);
}

export function removeQuota(log: LogWriter, prefix: string): Entry {
  const request = { prefix: fromByteString(prefix) };
  return log.message(RequestField.QUOTA_REMOVE, QuotaRemoveRequest, request);
}
