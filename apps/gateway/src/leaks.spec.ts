/** Checks the table of what clients can create, and runs a sample of the end-to-end test `chaos/leaks`. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { EMPTY_METADATA, encodeUtf8, peerAt } from '@conclave/base';
import {
  AlarmAction,
  EtcdError,
  KvService,
  LeaseService,
  METHOD_ROWS,
  MaintenanceService,
  type MethodDescriptor,
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
  WatchService,
} from '@conclave/wire';
import {
  ApiCluster,
  type TestCall,
  startCall,
} from '../../../libs/core/server/api/src/testing/api-cluster.js';
import { TestCall as StreamCall } from '../../../libs/core/server/api/src/testing/bench.js';
import { ROUTES } from '../../../libs/optional/http-api/src/plain/plain-api.js';
import { PUBLIC_PATHS, pathsInSource } from './testing/http-routes.js';
import { RPC_CREATIONS, ROUTE_CREATIONS } from './testing/leak-table.js';
import { MemoryLinks } from './testing/memory-links.js';

describe('the table of what clients can create', () => {
  it('has exactly one row for each RPC', () => {
    const rows = Object.entries(RPC_CREATIONS).flatMap(([service, methods]) =>
      Object.keys(methods).map((name) => `/${service}/${name}`),
    );
    expect(rows.sort()).toEqual(METHOD_ROWS.map(({ path }) => path).sort());
  });

  it('has exactly one row for each HTTP route', () => {
    const operations = ROUTES.flatMap(({ path, methods }) =>
      Object.keys(methods).map((method) => `${method} ${path}`),
    );
    const others = [...pathsInSource(), ...PUBLIC_PATHS.filter((path) => !path.startsWith('/v2/'))]
      .map((path) => path.replace(/\/$/, ''))
      .filter((path) => !ROUTES.some((route) => route.path === path));
    expect(Object.keys(ROUTE_CREATIONS).sort()).toEqual(
      [...new Set([...operations, ...others])].sort(),
    );
  });

  it('names a leak for each RPC that a client can hold open', () => {
    const uncovered = METHOD_ROWS.filter(
      ({ rule, service, name }) =>
        rule.kind === 'stream' &&
        !RPC_CREATIONS[service]?.[name]?.some((one) => typeof one === 'string'),
    );
    expect(uncovered.map(({ path }) => path)).toEqual([]);
  });

  it('names only bounds that exist', () => {
    const tables = [...Object.values(RPC_CREATIONS), ROUTE_CREATIONS];
    const missing = [...new Set(tables.flatMap((rows) => Object.values(rows).flat()))].filter(
      (one) =>
        typeof one === 'object' &&
        'file' in one &&
        !readFileSync(join(__dirname, '../../../libs', one.file), 'utf8').includes(one.name),
    );
    expect(missing).toEqual([]);
  });
});

/** Holds a few thousand versions or a few hundred watches. */
const CAPACITY = { heapBytes: 100_000, totalBytes: 130_000 };
/** Far more requests than `CAPACITY` admits. */
const REQUESTS_MAX = 1_000;
const KEY = encodeUtf8('key');

/** Three members with little memory, which clients reach through a gateway. */
class Site {
  readonly cluster = new ApiCluster({ capacities: [CAPACITY, CAPACITY, CAPACITY] }).settle();
  readonly links = new MemoryLinks(
    this.cluster,
    this.cluster.members.map(({ peerUrl }) => peerUrl),
  );

  constructor() {
    for (const member of this.cluster.members) this.links.link(member);
    this.links.advance(200);
  }

  /** Returns the call after its first response or its end. */
  start<Request, Response>(
    method: MethodDescriptor<Request, Response>,
    fields: Partial<Request>,
  ): TestCall<Response> {
    const call = startCall(this.links.gateway.router, method, fields);
    for (let i = 0; i < 100 && call.ended === null && call.responses.length === 0; i++)
      this.links.advance(20);
    return call;
  }

  /** Returns the error, or an empty string. */
  put(): string | undefined {
    return this.start(KvService.put, { key: KEY }).ended?.message;
  }

  /** Opens a stream from `address`, with `count` watches of different keys. The first watches `KEY`. */
  watch(address: string, count = 1): StreamCall {
    const { path } = WatchService.watch;
    const peer = peerAt(address);
    const call = new StreamCall({ method: path, metadata: EMPTY_METADATA, timeoutMs: null, peer });
    call.events = this.links.gateway.router.open(call);
    for (let i = 0; i < count; i++) {
      const key = i === 0 ? KEY : encodeUtf8(`leak/${i}`);
      const createRequest = WatchCreateRequest.create({ key });
      const requestUnion = { $case: 'createRequest', createRequest } as const;
      call.events.message(WatchRequest.encode({ requestUnion }));
    }
    this.links.advance(200);
    return call;
  }
}

function eventCount(call: StreamCall): number {
  return call.decoded(WatchResponse).flatMap(({ events }) => events).length;
}

test('leaked versions are refused until a compaction, and reads, watches and renewals continue', () => {
  const site = new Site();
  const { cluster, links } = site;
  const { ID } = cluster.ok(LeaseService.leaseGrant, { TTL: 3_600 });
  const watch = site.watch('service:1');
  expect(site.put()).toBe('');
  const success = Array.from({ length: 100 }, (_, i) => ({
    request: {
      $case: 'requestPut' as const,
      requestPut: KvService.put.request.create({ key: encodeUtf8(`leak/${i}`) }),
    },
  }));
  const leak = () => site.start(KvService.txn, { success }).ended?.message;
  for (let i = 0; i < REQUESTS_MAX && leak() === ''; i++);
  links.advance(500);
  expect(leak()).toBe(EtcdError.NO_SPACE);
  expect(site.start(KvService.range, { key: KEY }).responses).toMatchObject([{ count: 1 }]);
  expect(site.start(LeaseService.leaseKeepAlive, { ID }).responses).toMatchObject([{ TTL: 3_600 }]);

  const { header } = cluster.ok(KvService.deleteRange, { key: KEY });
  links.advance(500);
  expect(eventCount(watch)).toBe(2);
  cluster.ok(KvService.compact, { revision: header?.revision ?? 0, physical: true });
  const { alarms } = cluster.ok(MaintenanceService.alarm);
  expect(alarms).not.toEqual([]);
  for (const alarm of alarms)
    cluster.ok(MaintenanceService.alarm, { ...alarm, action: AlarmAction.DEACTIVATE });
  links.advance(500);
  expect(leak()).toBe('');
});

test('leaked watches are refused until they are closed, and another client can still watch', () => {
  const site = new Site();
  const refusals = (call: StreamCall): string[] => [
    ...new Set(call.decoded(WatchResponse).flatMap(({ cancelReason }) => cancelReason || [])),
  ];
  const leaked = site.watch('leaking:1', REQUESTS_MAX);
  expect(refusals(leaked)).toEqual([expect.stringContaining('no memory for more watches')]);

  const other = site.watch('service:1');
  expect(site.put()).toBe('');
  site.links.advance(200);
  expect(eventCount(leaked)).toBe(1);
  expect(eventCount(other)).toBe(1);
  expect(leaked.ended).toBeNull();

  leaked.events?.cancelled();
  site.links.advance(200);
  const again = site.watch('leaking:1', 100);
  expect(again.messages).toHaveLength(100);
  expect(refusals(again)).toEqual([]);
});
