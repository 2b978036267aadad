import { NO_PROBE } from '@conclave/base';
import { fixedMemory } from '@conclave/memory';
import { KvService, type MethodRow, RangeRequest } from '@conclave/wire';
import { ApiContext } from './context.js';
import { API_DEFAULTS } from './options.js';
import { Bench } from './testing/bench.js';

test('counts and logs a read that reaches the warning threshold, with its key', () => {
  const counted: string[] = [];
  const lines: unknown[] = [];
  const probe = {
    ...NO_PROBE,
    count: (name: string) => void counted.push(name),
    log: (...line: unknown[]) => void lines.push(line),
  };
  const { ports } = new Bench().api.context;
  const call = {
    engineUs: 0,
    row: KvService.range as unknown as MethodRow,
    request: RangeRequest.encode(RangeRequest.create({ key: Uint8Array.of(0x61) })),
  };
  const api = new ApiContext(
    { ...API_DEFAULTS, warningApplyMs: 50, memoryHost: fixedMemory() },
    { ...ports, probe },
  );
  api.recordRead(call, 'range', 49, 7);
  expect([counted, lines]).toEqual([[], []]);
  api.recordRead(call, 'range', 50, 7);
  expect(counted).toEqual(['etcd_server_slow_apply_total']);
  const fields = {
    took: '50.000ms',
    'expected-duration': '50ms',
    prefix: 'read-only range ',
    request: 'key:"a"',
    'response-size': 7,
  };
  expect(call.engineUs).toBe(50_000);
  expect(lines).toEqual([['warn', 'apply request took too long', fields]]);
});
