/**
 * No caller is served without the permission that the table of RPCs requires. Every RPC and route is
 * crossed with the caller, the path and the state of the member, so a new method is covered by itself.
 *
 * The members and the gateway are the production code on virtual time, so a state lasts until all calls
 * have arrived. The calls use real sockets.
 */
import { ExtensionMetadata, type Metadata } from '@conclave/base';
import { IMPORT_SERVICE } from '@conclave/migration/rpc';
import { until } from '@conclave/testkit/until';
import { v2StoreOf } from '@conclave/v2-service';
import { KvService, METHOD_ROWS, type MethodRow, RangeRequest } from '@conclave/wire';
import { ApiCluster, startCall } from '../../../libs/core/server/api/src/testing/api-cluster.js';
import { KEY, sampleRequest } from '../../../libs/core/server/api/src/testing/sample-requests.js';
import type { MiniMember } from '../../../libs/core/server/replica/src/testing/mini-cluster.js';
import { ClientPort, JSON_ROUTES, PROTOCOLS, SERVED } from './testing/client-port.js';
import { HTTP_ROUTES, bodyOf, conditionsOf } from './testing/http-routes.js';
import { type Callers, MEMBER_STATES, type Stage } from './testing/member-states.js';
import { MemoryLinks } from './testing/memory-links.js';

const DENIED = /user name is empty|permission denied|invalid auth token|^HTTP 40[13] /;
const UNAVAILABLE =
  /^Unavailable |^HTTP 50[03] |"grpc_code":14|etcdserver: (no leader|request timed out)|context deadline exceeded/;

/** The metadata that changes how a call is admitted. */
const MODES: Readonly<Record<string, Metadata>> = {
  'by default': new Map(),
  'with hasleader': new Map([['hasleader', 'true']]),
  serializable: new Map([[ExtensionMetadata.SERIALIZABLE, 'true']]),
};

function mustReject(permission: MethodRow['permission'], caller: string): boolean {
  if (permission === 'open' || permission === 'optional' || permission === 'internal') return false;
  return permission !== 'user' || caller === 'anonymous';
}

type Calls = Map<string, Promise<string>>;

/** Starts every call that must be rejected. */
function startCalls(calls: Calls, path: string, port: ClientPort, callers: Callers): void {
  for (const [caller, credentials] of Object.entries(callers)) {
    for (const row of METHOD_ROWS.filter(({ permission }) => mustReject(permission, caller))) {
      for (const [mode, extra] of Object.entries(MODES)) {
        const request = { ...sampleRequest(row.path), serializable: mode === 'serializable' };
        const metadata = new Map([...credentials, ...extra]);
        for (const protocol of PROTOCOLS) {
          if (protocol === 'JSON' && !JSON_ROUTES.has(row.path)) continue;
          const name = `${row.path} ${mode}, ${caller}, ${protocol} at the ${path}`;
          calls.set(name, port.call(protocol, row, request, metadata));
        }
      }
    }
    const token = credentials.get('token');
    for (const [method, route, permission] of HTTP_ROUTES) {
      if (!mustReject(permission, caller)) continue;
      const headers = token === undefined ? {} : { authorization: token };
      for (const condition of conditionsOf(method, route)) {
        const name = `${method} ${route} ${JSON.stringify(condition)}, ${caller} at the ${path}`;
        calls.set(name, port.http(method, route, { ...headers, ...condition }, bodyOf(route)));
      }
    }
  }
}

/** Everything that a rejected call could have changed. */
function effects({ running: { machine } }: MiniMember): object {
  const { store, auth, members, alarms, leases, quotas, importPhase, upgrade } = machine;
  return {
    revisions: [store.revision, store.compactRevision, auth.revision, v2StoreOf(machine).index],
    members: members.map(({ id, peerURLs, isLearner }) => [id, peerURLs, isLearner]),
    others: [auth.enabled, alarms, leases.size, quotas.priorities, importPhase, upgrade.isHeld],
  };
}

function newStage(): Stage {
  const settings = { snapshotCount: 20, catchUpEntries: 0, flushIntervalMs: 100 };
  const cluster = new ApiCluster({ ...settings, attach: (one) => one.attach(IMPORT_SERVICE) });
  cluster.settle().putSecret().advance(500);
  const urls = [1, 2, 3, 4].map((id) => `http://127.0.0.1:${2_000 + id}`);
  const links = new MemoryLinks(cluster, urls);
  const warmCache = (credentials: Metadata): void => {
    links.advance(100);
    for (let round = 0; round < 5; round++) {
      const get = () => startCall(links.gateway.router, KvService.range, { key: KEY }, credentials);
      const gets = Array.from({ length: 8 }, get);
      links.advance(200);
      expect(gets.map(({ responses }) => responses[0]?.count)).toEqual(Array(8).fill(1));
    }
  };
  return { cluster, links, member: cluster.followers[0] as MiniMember, warmCache };
}

/** Advances virtual time until all calls have an outcome. Between the steps, sockets are read. */
async function outcomesOf(calls: Calls, links: MemoryLinks): Promise<Map<string, string>> {
  const outcomes = new Map<string, string>();
  for (const [name, call] of calls) void call.then((outcome) => outcomes.set(name, outcome));
  await until(() => {
    links.advance(100);
    return outcomes.size === calls.size;
  });
  return outcomes;
}

const ports: ClientPort[] = [];
afterEach(() => Promise.all(ports.splice(0).map((port) => port.close())));

test.each(Object.entries(MEMBER_STATES))(
  'a member that is %s',
  async (state, enter) => {
    const stage = newStage();
    const { cluster, links } = stage;
    const { member, callers, lastsMs, end } = enter(stage);
    const witness = cluster.members.find((one) => one !== member) as MiniMember;
    const before = effects(witness);
    links.advance(60);

    const calls: Calls = new Map();
    const paths = { gateway: links.gateway.router, member: cluster.clientPort(member) };
    for (const [path, handler] of Object.entries(paths)) {
      // The client ports open once the member is ready.
      if (path === 'member' && member.process?.readiness.isReady !== true) continue;
      const port = await new ClientPort(handler).listen();
      ports.push(port);
      startCalls(calls, path, port, callers);
    }
    await until(() => ports.reduce((sum, { arrived }) => sum + arrived, 0) >= calls.size);
    links.advance(lastsMs);
    end?.();
    cluster.network.cut.clear();
    cluster.network.drops = () => false;

    const outcomes = [...(await outcomesOf(calls, links))];
    const isRejected = (outcome: string): boolean =>
      DENIED.test(outcome) || (!state.startsWith('serving') && UNAVAILABLE.test(outcome));
    expect(outcomes.filter(([, outcome]) => !isRejected(outcome))).toEqual([]);
    expect(effects(witness)).toEqual(before);

    // The same paths serve a caller that has the permission.
    cluster.untilReady();
    const get = RangeRequest.create({ key: KEY });
    const root = cluster.login('root');
    links.advance(500);
    const permitted = ports.flatMap((port) =>
      PROTOCOLS.map((protocol) => port.call(protocol, KvService.range, get, root)),
    );
    const served = await outcomesOf(new Map(permitted.map((call, i) => [String(i), call])), links);
    expect([...served.values()]).toEqual(permitted.map(() => SERVED));
  },
  120_000,
);
