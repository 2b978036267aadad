import { MetricsText } from './metrics-text.js';
import { memberOf } from './testing/members.js';
import { checkUpgrade, finalizationText, downgradeText, upgradeStatus } from './upgrade.js';

const numbers = (cluster: number, supported: number): string =>
  `conclave_cluster_feature_number ${cluster}\nconclave_supported_feature_number ${supported}\n`;
const PENDING = 'conclave_upgrade_pending 1\n';
const UPGRADED = `${numbers(9, 10)}${PENDING}conclave_upgrade_pending_feature{number="10",summary="x"} 1\n`;
const METRICS: Readonly<Record<string, string>> = {
  o: `${numbers(9, 9)}conclave_upgrade_pending 0`,
  b: numbers(9, 9) + PENDING,
  n: UPGRADED,
  s: `${UPGRADED}conclave_upgrade_finalize_in_seconds{number="10"} 7500`,
  h: `${UPGRADED}conclave_upgrade_held 1`,
  f: `${numbers(10, 10)}conclave_upgrade_pending 0`,
};

/**
 * One character per member: old, beside a newer member, new, scheduled, held, finalized,
 * or `x` for no response.
 */
function membersOf(kinds: string): Parameters<typeof upgradeStatus>[0] {
  return [...kinds].map((kind, i) => {
    const text = METRICS[kind];
    return { ...memberOf(i + 1), metrics: text === undefined ? null : new MetricsText(text) };
  });
}

test.each([
  ['noo', 'in-progress', /^possible, .* 9$/, 'not scheduled until you upgrade n2 and n3'],
  ['xbb', 'in-progress', /^possible, .* 9$/, 'not scheduled until you upgrade n2 and n3'],
  ['sss', 'pending', /^possible,/, 'automatic, in 2 hours 5 minutes'],
  ['nnn', 'pending', /^possible,/, '--auto-finalize-after=never'],
  ['shs', 'pending', /^possible,/, 'held'],
  ['ssx', 'pending', /^possible,/, 'no response from n3, and in 2 hours 5 minutes at the earliest'],
])('%s is %s', (kinds, state, downgrade, finalization) => {
  const status = upgradeStatus(membersOf(kinds));
  expect(status).toMatchObject({ state });
  expect(downgradeText(status)).toMatch(downgrade);
  expect(finalizationText(status)).toContain(finalization);
  const [finding] = checkUpgrade(membersOf(kinds));
  expect(finding).toMatchObject({ level: 'note', what: expect.stringContaining(finalization) });
  expect(finding?.why).toMatch(/enables \w/);
});

test.each([
  ['fff', 'finalized', false],
  ['ssf', 'finalized', false],
  ['fxx', 'finalized', false],
  ['sxx', 'unknown', null],
  ['ooo', 'finalized', false],
  ['xxx', 'unknown', null],
])('%s is %s, and promises no downgrade', (kinds, state, canDowngrade) => {
  const status = upgradeStatus(membersOf(kinds));
  expect(status).toMatchObject({ state, canDowngrade, finalizeInSeconds: null });
  expect(checkUpgrade(membersOf(kinds))).toEqual([]);
});
