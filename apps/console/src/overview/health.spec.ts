import type { Diagnosis } from '@conclave/diagnostics';
import { groupFindings } from './health.js';

const found = (level: Diagnosis['level'], code: Diagnosis['code'], what: string): Diagnosis => {
  return { level, code, what, why: '', cure: '', parts: [] };
};

test('groups warnings by code, but not critical findings', () => {
  const findings = [
    found('trouble', 'member-down', 'a is down'),
    found('trouble', 'member-down', 'b is down'),
    found('warning', 'slow-disk', 'a is slow'),
    found('warning', 'few-files', 'a'),
    found('warning', 'slow-disk', 'b is slow'),
  ];
  const rows = groupFindings(findings).map(({ first, similar }) => [first.what, similar.length]);
  expect(rows).toEqual([
    ['a is down', 0],
    ['b is down', 0],
    ['a is slow', 1],
    ['a', 0],
  ]);
});
