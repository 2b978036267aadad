import { type Server, createServer } from 'node:http';
import { Session } from 'node:inspector/promises';
import type { AddressInfo } from 'node:net';
import { gunzipSync } from 'node:zlib';
import { parse } from 'protobufjs';
import { encodeProfile } from './pprof-encode.js';
import { Profiler, pprofPage } from './pprof-page.js';

/** The part of pprof's `profile.proto` that is written. */
const SCHEMA = parse(`
  syntax = "proto3";
  message Profile {
    repeated ValueType sample_type = 1;
    repeated Sample sample = 2;
    repeated Mapping mapping = 3;
    repeated Location location = 4;
    repeated Function function = 5;
    repeated string string_table = 6;
    int64 time_nanos = 9;
    int64 duration_nanos = 10;
    ValueType period_type = 11;
    int64 period = 12;
  }
  message ValueType { int64 type = 1; int64 unit = 2; }
  message Sample { repeated uint64 location_id = 1; repeated int64 value = 2; }
  message Mapping { uint64 id = 1; int64 filename = 5; bool has_functions = 7; }
  message Location { uint64 id = 1; uint64 mapping_id = 2; repeated Line line = 4; }
  message Line { uint64 function_id = 1; int64 line = 2; }
  message Function { uint64 id = 1; int64 name = 2; int64 filename = 4; int64 start_line = 5; }
`).root.lookupType('Profile');

interface Read {
  readonly sampleType: readonly { readonly type: number; readonly unit: number }[];
  readonly sample: readonly { readonly locationId: number[]; readonly value: number[] }[];
  readonly location: readonly { readonly id: number; readonly line: { functionId: number }[] }[];
  readonly function: readonly { readonly id: number; readonly name: number }[];
  readonly stringTable: readonly string[];
  readonly timeNanos: number;
  readonly period: number;
}

function read(bytes: Buffer): Read {
  const message = SCHEMA.decode(gunzipSync(bytes));
  return SCHEMA.toObject(message, { longs: Number, defaults: true }) as Read;
}

/** Returns each stack as function names, innermost first. */
function stacks(profile: Read): string[] {
  const names = new Map(profile.function.map(({ id, name }) => [id, profile.stringTable[name]]));
  const at = new Map(profile.location.map(({ id, line }) => [id, line[0]?.functionId ?? 0]));
  return profile.sample.map(({ locationId }) => {
    return locationId.map((id) => names.get(at.get(id) ?? 0)).join(' < ');
  });
}

// A `Profiler` samples allocations until its process exits, and later test files share this process.
afterAll(async () => {
  const session = new Session();
  session.connect();
  // V8 has one sampler for all sessions, and stops it when a session that has started it disconnects.
  await session.post('HeapProfiler.startSampling');
  session.disconnect();
});

test('encodes a profile that the pprof schema decodes', () => {
  const [inner, outer] = [
    { name: 'inner', file: 'a.js', line: 7 },
    { name: 'outer', file: 'a.js', line: 300 },
  ];
  const bytes = encodeProfile({
    types: [
      ['samples', 'count'],
      ['cpu', 'nanoseconds'],
    ],
    samples: [
      { stack: [inner, outer], values: [3, 2 ** 40] },
      { stack: [outer], values: [1, 0] },
    ],
    period: 10_000_000,
    wallMs: 1_700_000_000_000,
    durationMs: 1_500,
  });
  const profile = read(bytes);
  expect(stacks(profile)).toEqual(['inner < outer', 'outer']);
  expect(profile.sample.map(({ value }) => value)).toEqual([
    [3, 2 ** 40],
    [1, 0],
  ]);
  expect(profile.sampleType.map(({ type }) => profile.stringTable[type])).toEqual([
    'samples',
    'cpu',
  ]);
  expect([profile.timeNanos, profile.period]).toEqual([1.7e18, 1e7]);
});

test('runs one CPU profile at a time, and stops it when the client disconnects', async () => {
  const profiler = new Profiler();
  let leave: () => void = () => undefined;
  const first = profiler.cpu(600_000, new Promise((done) => (leave = done)));
  expect(await profiler.cpu(1, Promise.resolve())).toBeNull();
  leave();
  expect(await first).not.toBeNull();
  expect(await profiler.cpu(1, Promise.resolve())).not.toBeNull();
});

describe('/debug/pprof/', () => {
  let server: Server;
  let url: string;

  beforeAll(async () => {
    const page = pprofPage();
    server = createServer((request, response) => {
      const path = (request.url ?? '').split('?')[0] as string;
      if (!page(request, response, path)) response.writeHead(418).end();
    });
    await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
    url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/debug/pprof`;
  });
  afterAll(() => new Promise((done) => server.close(done)));

  const get = async (path: string): Promise<Buffer> => {
    const response = await fetch(`${url}${path}`, { headers: { connection: 'close' } });
    expect(response.status).toBe(200);
    return Buffer.from(await response.arrayBuffer());
  };

  test('the CPU profile contains the busy function', async () => {
    let isOver = false;
    const profile = get('/profile?seconds=0.5').finally(() => (isOver = true));
    while (!isOver) {
      busyFunctionOfThisTest(20);
      await new Promise((next) => setImmediate(next));
    }
    expect(stacks(read(await profile)).join()).toContain('busyFunctionOfThisTest');
  });

  test('the heap profile contains the allocating function', async () => {
    const held = holdMemoryInThisTest();
    expect(stacks(read(await get('/heap'))).join()).toContain('holdMemoryInThisTest');
    expect(held.length).toBeGreaterThan(0);
  });

  test('serves an index, rejects invalid requests and ignores other paths', async () => {
    expect(String(await get('/'))).toContain('/debug/pprof/profile?seconds=N');
    expect((await fetch(`${url}/goroutine`)).status).toBe(404);
    expect((await fetch(`${url}/profile?seconds=-1`)).status).toBe(400);
    expect((await fetch(`${url}x`)).status).toBe(418);
  });
});

/** It is recursive so that V8 does not inline it, which would remove its name from the profile. */
function busyFunctionOfThisTest(depth: number): number {
  return depth < 2 ? depth : busyFunctionOfThisTest(depth - 1) + busyFunctionOfThisTest(depth - 2);
}

function holdMemoryInThisTest(): number[][] {
  return Array.from({ length: 2_000 }, (_, at) => new Array<number>(1_000).fill(at + 0.5));
}
