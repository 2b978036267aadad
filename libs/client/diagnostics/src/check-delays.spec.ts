import { Member } from '@conclave/wire';
import { checkDelays } from './check-delays.js';
import { checkMachines } from './check-hosts.js';
import type { ClusterFacts, MemberFacts } from './facts.js';
import { MetricsText } from './metrics-text.js';

function findings(...delays: Record<string, number>[]): string[] {
  const members = delays.map((delay, i) => {
    const lines = Object.entries(delay).map(
      ([cause, seconds]) => `conclave_commit_delay_seconds{cause="${cause}"} ${seconds}`,
    );
    return {
      member: Member.create({ name: `m${i + 1}` }),
      metrics: new MetricsText(lines.join('\n')),
    } as MemberFacts;
  });
  return checkDelays(members).map(({ what }) => what);
}

test.each([
  ['disk', 'a slow disk'],
  ['cpu', 'a lack of CPU time'],
  ['network', 'network delay or packet loss'],
])('names the member and the cause: %s', (cause, text) => {
  expect(findings({ disk: 0.01 }, { [cause]: 0.21 }, { network: 0.02 })).toEqual([
    `m2 is about 200 ms slower than the fastest member, mainly because of ${text}`,
  ]);
});

test('does not report equally slow members, or compare them with one that reports no delays', () => {
  expect(findings({ network: 0.2 }, { disk: 0.1 }, {})).toEqual([]);
});

test.each([
  ['cpu', false],
  ['disk', true],
])('with a delay from the %s, slow syncs are blamed on the disk: %s', (cause, isBlamed) => {
  const metrics = new MetricsText(
    `conclave_recent_wal_fsync_seconds 0.5\nconclave_commit_delay_seconds{cause="${cause}"} 0.4`,
  );
  const unknown = { status: null, url: null, clockMs: null, certificateEndMs: null };
  const facts = { members: [{ member: Member.create(), metrics, ...unknown }] };
  const codes = checkMachines(facts as unknown as ClusterFacts).map(({ code }) => code);
  expect(codes.includes('slow-disk')).toBe(isBlamed);
});
