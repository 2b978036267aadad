import { SlowCall, type SlowPhase } from '@conclave/wire';
import { explainSlowCall } from './slow-call.js';

function call(tookMs: number, phases: Readonly<Record<string, number>>, fields = {}): SlowCall {
  let fromUs = 0;
  const listed = Object.entries(phases).map(([name, ms]): SlowPhase => {
    const phase = { name, fromUs, tookUs: ms * 1_000 };
    fromUs += phase.tookUs;
    return phase;
  });
  return SlowCall.create({ tookUs: tookMs * 1_000, phases: listed, ...fields });
}

test('reports the longest phase and its duration', () => {
  const why = explainSlowCall(
    call(2_200, { propose: 10, 'log write': 2_100, replicate: 20 }),
    'm1',
  );
  expect(why).toMatchObject({ cause: 'log write', us: 2_100_000 });
  expect(why.reason).toBe('waited for the WAL write on m1');
  expect(why.advice).toContain('--wal-dir');
});

test('attributes time outside any phase to processing', () => {
  const gap = { name: 'engine read', fromUs: 30_000, tookUs: 20_000 };
  const why = explainSlowCall(SlowCall.create({ tookUs: 100_000, phases: [gap] }), 'm1');
  expect(why.waits).toEqual([
    { cause: 'work', us: 30_000 },
    { cause: 'engine read', us: 20_000 },
    { cause: 'work', us: 50_000 },
  ]);
  expect(why).toMatchObject({ cause: 'work', us: 80_000 });
});

test('ignores rounding gaps between phases', () => {
  const phases = [
    { name: 'replicate', fromUs: 0, tookUs: 700 },
    { name: 'apply', fromUs: 701, tookUs: 50 },
  ];
  const { waits } = explainSlowCall(SlowCall.create({ tookUs: 752, phases }), 'm1');
  expect(waits.map(({ cause }) => cause)).toEqual(['replicate', 'apply']);
});

test('attributes the latency to a stall that took at least half of the time', () => {
  const stalled = call(500, { 'log write': 490 }, { stalledUs: 400_000 });
  expect(explainSlowCall(stalled, 'm1')).toMatchObject({ cause: 'stalled', us: 400_000 });
  const little = call(500, { 'log write': 490 }, { stalledUs: 100_000 });
  expect(explainSlowCall(little, 'm1').cause).toBe('log write');
});

test('reports a stall that preceded the request', () => {
  const why = explainSlowCall(call(24, { replicate: 20 }, { stalledBeforeUs: 914_000 }), 'm1');
  expect(why.before).toContain('m1 was stalled for 914 ms');
  expect(why.advice).toContain('CPU');
  const quick = explainSlowCall(call(500, { replicate: 490 }, { stalledBeforeUs: 70_000 }), 'm1');
  expect(quick.before).toBe('');
});

test('treats an unknown phase as processing', () => {
  expect(explainSlowCall(call(50, { 'new phase': 50 }), 'm1').cause).toBe('work');
});

test('mentions a large response and password verification', () => {
  const read = call(900, { 'engine read': 900 }, { answerBytes: 40_000_000 });
  expect(explainSlowCall(read, 'm1').advice).toContain('40 MB');
  const login = call(90, {}, { method: '/etcdserverpb.Auth/Authenticate' });
  expect(explainSlowCall(login, 'm1').reason).toContain('password');
});
