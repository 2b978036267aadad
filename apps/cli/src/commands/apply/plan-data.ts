/** Plans quotas and keys. Limits are raised before keys are created, and added or lowered afterwards. */
import { isDeepStrictEqual } from 'node:util';
import { type ByteString, fromByteString } from '@conclave/base';
import {
  Compare,
  CompareTarget,
  KvService,
  PutRequest,
  QuotaPriority,
  QuotaService,
  RequestOp,
} from '@conclave/wire';
import { type Change, change, shown } from './change.js';
import { type ClusterState, type Declaration, PRIORITIES, type Quota } from './declaration.js';

const CLEAR = {
  bytes: 'clearMaxBytes',
  keys: 'clearMaxKeys',
  writesPerSecond: 'clearWritesPerSecond',
  priority: 'clearPriority',
} as const;

export function planData(wanted: Declaration, state: ClusterState): Change[] {
  const [before, after] = [[] as Change[], [] as Change[]];
  for (const [prefix, quota] of wanted.quotas ?? []) {
    const current = state.quotas.get(prefix);
    const raised = Object.fromEntries(
      (['bytes', 'keys', 'writesPerSecond'] as const)
        .filter((limit) => (quota[limit] ?? 0) > (current?.[limit] ?? Infinity))
        .map((limit) => [limit, quota[limit]]),
    );
    if (current) before.push(...setQuota(prefix, raised, current));
    after.push(...setQuota(prefix, quota, current && { ...current, ...raised }));
  }
  return [
    ...before,
    ...missingKeys(wanted, state).map(([key, value]) => createKey(key, value)),
    ...after,
  ];
}

export function missingKeys(
  { keys }: Declaration,
  state: ClusterState,
): [ByteString, ByteString][] {
  return [...(keys ?? [])].filter(([key]) => !state.keys.has(key));
}

export function pruneQuotas({ quotas }: Declaration, state: ClusterState): Change[] {
  return [...(quotas ? state.quotas : [])].flatMap(([name, quota]) => {
    const [kept, prefix, label] = [
      quotas?.get(name),
      fromByteString(name),
      `- quota ${shown(name)}`,
    ];
    if (kept === undefined) return change(label, QuotaService.remove, { prefix });
    return (Object.keys(quota) as (keyof Quota)[])
      .filter((limit) => kept[limit] === undefined)
      .map((limit) =>
        change(`${label}: ${limit}`, QuotaService.set, { prefix, [CLEAR[limit]]: true }),
      );
  });
}

function setQuota(prefix: ByteString, wanted: Quota, current: Quota | undefined): Change[] {
  if (current && isDeepStrictEqual({ ...current, ...wanted }, current)) return [];
  const { bytes: maxBytes = 0, keys: maxKeys = 0, writesPerSecond = 0, priority } = wanted;
  const limits = Object.entries(wanted).map(([name, value]) => `${name} ${value}`);
  const request = {
    prefix: fromByteString(prefix),
    maxBytes,
    maxKeys,
    writesPerSecond,
    priority: priority ? PRIORITIES[priority] : QuotaPriority.INHERIT,
  };
  return [
    change(
      `${current ? '~' : '+'} quota ${shown(prefix)}: ${limits.join(', ') || 'no limits'}`,
      QuotaService.set,
      request,
    ),
  ];
}

/** The comparison leaves a key alone that a client has created since it was read. */
function createKey(name: ByteString, value: ByteString): Change {
  const key = fromByteString(name);
  const compare = [
    Compare.create({
      key,
      target: CompareTarget.CREATE,
      targetUnion: { $case: 'createRevision', createRevision: 0 },
    }),
  ];
  const requestPut = PutRequest.create({ key, value: fromByteString(value) });
  const success = [RequestOp.create({ request: { $case: 'requestPut', requestPut } })];
  return change(`+ key ${shown(name)}`, KvService.txn, { compare, success });
}
