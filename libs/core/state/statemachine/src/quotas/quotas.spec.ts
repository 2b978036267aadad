import { encodeUtf8, fromByteString, toByteString, toHex } from '@conclave/base';
import {
  QUOTA_PREFIX_BYTES_MAX,
  QuotaPriority,
  QuotaSetResponse,
  QuotaViolation,
  priorityOf,
} from '@conclave/wire';
import { CONCLAVE_ROWS, survivesRestore } from '../index.js';
import { RowKind } from '../persistence/rows.js';
import { LogWriter, Member, type MemberSettings } from '../testing/member.js';
import { removeQuota, setQuota, withQuotas } from '../testing/quota-entries.js';
import type { Applied } from '../types.js';
import { QUOTAS_MAX } from './quotas.js';

function start(settings: MemberSettings = {}): { member: Member; log: LogWriter } {
  const member = new Member(settings);
  const log = new LogWriter();
  for (const entry of withQuotas(log)) member.apply(entry);
  return { member, log };
}

function code({ result }: Applied): string {
  return result.ok ? 'ok' : result.code;
}

test('quota entries are unknown until the cluster reaches the feature number', () => {
  const member = new Member();
  const log = new LogWriter();
  expect(code(member.apply(setQuota(log, 'a', { maxKeys: 1 })))).toBe('unknown-request');
  expect(code(member.apply(removeQuota(log, 'a')))).toBe('unknown-request');
  expect(member.machine.quotas.usage.list).toEqual([]);
});

test('set keeps the omitted settings and removes the cleared ones', () => {
  const { member, log } = start();
  const priority = QuotaPriority.LOW;
  member.apply(setQuota(log, 'a', { maxBytes: 1, maxKeys: 2, writesPerSecond: 3, priority }));
  const { result } = member.apply(setQuota(log, 'a', { maxBytes: 9, clearMaxKeys: true }));
  const { limits } = QuotaSetResponse.decode((result.ok && result.body) || new Uint8Array(0));
  expect(limits).toMatchObject({ maxBytes: 9, maxKeys: 0, writesPerSecond: 3, priority });
});

test('the prefix length and the number of quotas are bounded', () => {
  const { member, log } = start();
  const set = (prefix: string): string => code(member.apply(setQuota(log, prefix, {})));
  expect(set('')).toBe('invalid-quota');
  expect(set('x'.repeat(QUOTA_PREFIX_BYTES_MAX + 1))).toBe('invalid-quota');
  expect(set('x'.repeat(QUOTA_PREFIX_BYTES_MAX))).toBe('ok');
  for (let i = 1; i < QUOTAS_MAX; i++) set(`p${i}`);
  expect([set('new'), set('p1')]).toEqual(['too-many-quotas', 'ok']);
});

test('a key or range has the priority of the longest prefix that contains it and has one', () => {
  const { member, log } = start();
  const { quotas } = member.machine;
  member.apply(setQuota(log, 'a/b/', { maxKeys: 1 }));
  expect(quotas.priorities).toEqual([]);
  member.apply(setQuota(log, 'a/', { priority: QuotaPriority.HIGH }));
  member.apply(setQuota(log, 'a/c/', { priority: QuotaPriority.LOW }));
  const of = (key: string, end = ''): string =>
    priorityOf(quotas.priorities, encodeUtf8(key), encodeUtf8(end));
  expect(['a', 'a/b/1', 'a/c/1', 'a/d'].map((key) => of(key)).join()).toBe('normal,high,low,high');
  expect(['a/c0', 'a/d', '\0'].map((end) => of('a/c/', end)).join()).toBe('low,high,normal');
});

test('a count runs in slices, and delays only puts that need it', () => {
  const { member, log } = start({ rangeSliceRows: 1 });
  const { machine, tasks } = member;
  for (let i = 0; i < 100; i++) member.apply(log.put(`a/${i}`));
  member.apply(setQuota(log, 'a/', { maxKeys: 100 }));
  member.apply(log.put('b'));
  member.apply(log.delete('a/7'));
  expect(machine.quotas.usage.isCounted).toBe(false);
  const put = log.put('a/new');
  const ready = jest.fn();
  expect(machine.prefetch(put, ready)).toBe(false);
  expect(tasks.run()).toBeGreaterThan(10);
  expect(ready).toHaveBeenCalledTimes(1);
  expect(code(member.apply(put))).toBe('ok');
  expect(code(member.apply(log.put('a/newer')))).toBe('quota-exceeded');
});

test('a session repeats a rejection with its details, even after a restart', () => {
  const { member, log } = start();
  member.apply(log.openSession(9n));
  member.apply(setQuota(log, 'a', { maxBytes: 3 }));
  member.apply(log.put('a1'));
  const header = { session: 9n, sequence: 1, lowestUnanswered: 1 };
  const { result } = member.apply(log.put('a2', 'v', 0n, header));
  const violation = { prefix: encodeUtf8('a'), countsKeys: false, limit: 3, used: 3, growth: 3 };
  expect(result).toMatchObject({ violation: QuotaViolation.encode(violation) });
  member.apply(log.delete('a1'));
  member.write();
  member.load();
  expect(member.apply(log.put('a2', 'v', 0n, header)).result).toEqual(result);
});

describe('the stored row', () => {
  // Saved data: later builds must keep reading these bytes.
  const KEY = 'q/a/';
  const VALUE = '0a032f612f108080800218e80720322803';
  const fields = { maxBytes: 4 << 20, maxKeys: 1_000, writesPerSecond: 50 };
  const limits = { ...fields, priority: QuotaPriority.HIGH };

  function loadWith(key: string): Member {
    const { member } = start();
    member.write();
    const value = Uint8Array.from(VALUE.match(/../g) ?? [], (byte) => Number.parseInt(byte, 16));
    member.engine.write([{ type: 'put', key: fromByteString(key), value }], () => undefined);
    member.tasks.run();
    member.load();
    return member;
  }

  test('is written and read in the saved format', () => {
    const { member, log } = start();
    member.apply(setQuota(log, '/a/', limits));
    const written = member.machine
      .takeBatch()
      .ops.flatMap((op) => (op.type === 'put' && op.key[0] === RowKind.QUOTA ? [op] : []));
    expect(written.map(({ key, value }) => [toByteString(key), toHex(value)])).toEqual([
      [KEY, VALUE],
    ]);
    expect(loadWith(KEY).machine.quotas.usage.list).toMatchObject([{ prefix: '/a/', limits }]);
  });

  test('is rejected under the key of another prefix', () => {
    expect(() => loadWith('q/b/')).toThrow('state: invalid quota row');
  });

  test('is included in backups and survives a restore', () => {
    expect(CONCLAVE_ROWS.some(({ lo, hi }) => lo <= RowKind.QUOTA && RowKind.QUOTA < hi)).toBe(
      true,
    );
    expect(survivesRestore({ key: fromByteString(KEY), value: new Uint8Array(0) })).toBe(true);
  });
});
