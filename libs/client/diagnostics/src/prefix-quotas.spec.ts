import { encodeUtf8 } from '@conclave/base';
import { QuotaLimits, QuotaListResponse, QuotaStatus, ResponseHeader } from '@conclave/wire';
import type { ClusterFacts, Finding } from './facts.js';
import { adviceText, renderAdvice } from './advice/advice.js';
import { PROCESS } from './advice/service-commands.js';
import { checkQuotas } from './prefix-quotas.js';
import { clusterOf } from './testing/members.js';

type Figures = Partial<Omit<QuotaLimits & QuotaStatus, 'prefix'>>;

function quota(prefix: string, figures: Figures): QuotaStatus {
  const limits = QuotaLimits.create({ ...figures, prefix: encodeUtf8(prefix) });
  return QuotaStatus.create({ ...figures, limits });
}

function response(revision: number, ...quotas: QuotaStatus[]): QuotaListResponse {
  return QuotaListResponse.create({ header: ResponseHeader.create({ revision }), quotas });
}

/** The members have a storage quota of 1,000 bytes. */
function check(...quotas: QuotaListResponse[]): readonly Finding[] {
  return checkQuotas({
    members: clusterOf('ooo'),
    quotas,
  } as Partial<ClusterFacts> as ClusterFacts);
}

test.each<[Figures, string | null, string]>([
  [{ usedBytes: 900, usedKeys: 900 }, null, ''],
  [{ maxBytes: 100, usedBytes: 79, historyBytes: 249 }, null, ''],
  [{ recentRejections: ['bytes', 'rate'] }, null, ''],
  [{ maxBytes: 100, usedBytes: 80 }, 'prefix-near', 'close to its byte limit: 80 B of 100 B (80%)'],
  [{ maxKeys: 10, usedKeys: 10 }, 'prefix-full', 'reached its key limit: 10 of 10 (100%)'],
  [{ maxBytes: 2048, usedBytes: 2000, recentRejections: ['bytes'] }, 'prefix-full', 'reached'],
  [
    { maxBytes: 2048, usedBytes: 0, recentRejections: ['bytes'] },
    'prefix-full',
    'rejected a write',
  ],
  [
    { writesPerSecond: 5, recentRejections: ['rate'] },
    'prefix-rate-limited',
    '5 writes per second',
  ],
  [{ historyBytes: 250 }, 'prefix-history', '250 B of the 1.0 kB'],
])('%j is reported as %s', (figures, code, text) => {
  const expected = { level: 'warning', code, what: expect.stringContaining(text) };
  expect(check(response(9, quota('a/', figures)))).toMatchObject(code === null ? [] : [expected]);
});

test('uses the usage of the newest member and the rejections of all members', () => {
  const limits = { maxKeys: 10, writesPerSecond: 5 };
  const stale = quota('a/', { ...limits, usedKeys: 10, recentRejections: ['rate'] });
  const findings = check(response(8, stale), response(9, quota('a/', limits), quota('b/', limits)));
  expect(findings).toMatchObject([{ code: 'prefix-rate-limited' }]);
});

test('attributes history to the innermost prefix', () => {
  const quotas = ['a/', 'a/b/'].map((prefix) => quota(prefix, { historyBytes: 300 }));
  expect(
    check(response(9, ...quotas)).map((one) => ({ ...one, cure: adviceText(one.cure, PROCESS) })),
  ).toMatchObject([
    { what: expect.stringContaining('"a/b/"'), cure: expect.stringContaining('compaction 9;') },
  ]);
});

test('the reserve is critical once it rejects normal-priority puts', () => {
  const limits = { lowPriorityDbSizeLimit: 800, normalPriorityDbSizeLimit: 900 };
  const at = (dbSizeInUse: number) => check({ ...response(9), ...limits, dbSizeInUse });
  expect(at(799)).toEqual([]);
  expect(at(800)).toMatchObject([{ code: 'space-reserved', level: 'warning' }]);
  expect(at(900)).toMatchObject([{ level: 'trouble', rejectsWrites: 'cluster' }]);
  expect(check({ ...response(9), dbSizeInUse: 900 })).toEqual([]);
});

test.each([
  ['/registry/events/', '/registry/events/', '/registry/events/'],
  ['a b;\x1b[2J', 'a b;\\x1b[2J', 'PREFIX'],
  ['--a', '--a', 'PREFIX'],
])('the prefix %j is displayed safely, and the advice can be pasted', (prefix, shown, argument) => {
  const [finding] = check(response(9, quota(prefix, { maxKeys: 1, usedKeys: 1 })));
  expect(finding?.what).toContain(`"${shown}"`);
  expect(renderAdvice(finding?.cure ?? '', PROCESS).at(-1)).toEqual({
    text: `conclavectl quota set ${argument} --keys N`,
    isCommand: true,
  });
});
