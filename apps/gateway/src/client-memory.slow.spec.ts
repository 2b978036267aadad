/** Clients that leak watches and connections, against production members and a gateway on virtual time. */
import { once } from 'node:events';
import { type Socket, connect } from 'node:net';
import {
  CLIENT_MEMORY_FULL,
  type CallHandler,
  EMPTY_METADATA,
  Status,
  encodeUtf8,
  peerAt,
} from '@conclave/base';
import { type MemoryCapacity, UNLIMITED_MEMORY } from '@conclave/memory';
import { until } from '@conclave/testkit/until';
import {
  KvService,
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
  WatchService,
} from '@conclave/wire';
import { withClientBudget } from '../../../libs/core/server/overload/src/index.js';
import { ApiCluster } from '../../../libs/core/server/api/src/testing/api-cluster.js';
import { TestCall } from '../../../libs/core/server/api/src/testing/bench.js';
import type { MiniMember } from '../../../libs/core/server/replica/src/testing/mini-cluster.js';
import { ClientPort } from './testing/client-port.js';
import { MemoryLinks } from './testing/memory-links.js';

const MIB = 2 ** 20;
/** More watches than fit into `small()`. */
const MANY = 6_000;

const small = (mib = 1) => ({ heapBytes: mib * MIB, totalBytes: Infinity });

class WatchClient {
  readonly call: TestCall;

  constructor(handler: CallHandler, address: string) {
    const method = WatchService.watch.path;
    const peer = peerAt(address);
    this.call = new TestCall({ method, metadata: EMPTY_METADATA, timeoutMs: null, peer });
    this.call.events = handler.open(this.call);
  }

  /** Watches the keys `${prefix}0`, `${prefix}1` and so on. */
  create(prefix: string, count = 1): this {
    for (let i = 0; i < count; i++) {
      const createRequest = WatchCreateRequest.create({ key: encodeUtf8(`${prefix}${i}`) });
      this.#send({ $case: 'createRequest', createRequest });
    }
    return this;
  }

  cancel(watchId: number): void {
    this.#send({ $case: 'cancelRequest', cancelRequest: { watchId } });
  }

  #send(requestUnion: WatchRequest['requestUnion']): void {
    this.call.events?.message(WatchRequest.encode({ requestUnion }));
  }

  get responses(): WatchResponse[] {
    return this.call.decoded(WatchResponse);
  }

  /** The responses in order, without consecutive repetitions. */
  get outcomes(): string[] {
    const all = this.responses.map(({ created, canceled, cancelReason }) => {
      if (canceled && cancelReason === CLIENT_MEMORY_FULL) return created ? 'refused' : 'lost';
      return canceled ? 'canceled' : created ? 'created' : 'event';
    });
    return all.filter((outcome, i) => outcome !== all[i - 1]);
  }
}

class Stage {
  readonly cluster: ApiCluster;
  readonly links: MemoryLinks;
  readonly handler: CallHandler;

  /** Only the first member is linked. */
  constructor(gateway: MemoryCapacity, ...capacities: MemoryCapacity[]) {
    this.cluster = new ApiCluster({ capacities }).settle();
    const urls = this.cluster.members.map(({ peerUrl }) => peerUrl);
    this.links = new MemoryLinks(this.cluster, urls, 1, gateway);
    this.handler = withClientBudget(this.links.gateway.router, this.links.gateway.ledger.clients);
    this.link(0);
  }

  member(index: number): MiniMember {
    return this.cluster.members[index] as MiniMember;
  }

  link(index: number): void {
    this.links.link(this.member(index));
    this.links.advance(200);
  }

  watch(address: string, prefix: string, count = 1): WatchClient {
    const client = new WatchClient(this.handler, address).create(prefix, count);
    this.links.advance(500);
    return client;
  }

  put(key: string): void {
    this.cluster.ok(KvService.put, { key: encodeUtf8(key) });
    this.links.advance(500);
  }

  /** The usage of the gateway and the first member. */
  get ratios(): (number | undefined)[] {
    return [this.links.gateway.ledger.clients, this.member(0).process?.api.ledger.clients].map(
      (budget) => budget?.usage.ratio,
    );
  }
}

describe.each([
  ['a gateway', () => new Stage(small())],
  ['a member', () => new Stage(UNLIMITED_MEMORY, small())],
])('if the memory of %s is full', (_name, newStage) => {
  it('refuses only the new watches of the largest client, in the order of its requests', () => {
    const stage = newStage();
    const leaker = stage.watch('host:1', 'job', MANY);
    const other = stage.watch('host:2', 'other');
    stage.put('job0');
    stage.put('other0');
    expect(leaker.outcomes).toEqual(['created', 'refused', 'event']);
    expect(leaker.call.ended).toBeNull();
    expect(leaker.responses).toHaveLength(MANY + 1);
    expect(other.outcomes).toEqual(['created', 'event']);
  });

  it('counts long keys', () => {
    const leaker = newStage().watch('host:1', 'x'.repeat(20_000), 100);
    expect(leaker.outcomes).toEqual(['created', 'refused']);
  });

  it('refuses a new stream of the largest client with a status, until it cancels watches', () => {
    const stage = newStage();
    const leaker = stage.watch('host:1', 'job', MANY);
    // On confirmation, a gateway counts part of a watch as shared, which admits a few more.
    for (const prefix of ['b', 'c', 'd']) {
      leaker.create(prefix, 100);
      stage.links.advance(100);
    }
    const ended = { code: Status.RESOURCE_EXHAUSTED, message: CLIENT_MEMORY_FULL };
    expect(stage.watch('host:1', 'more').call.ended).toEqual(ended);
    for (let id = 0; id < 1_000; id++) leaker.cancel(id);
    stage.links.advance(500);
    expect(stage.watch('host:1', 'more').outcomes).toEqual(['created']);
  });

  it('releases everything, including shared watches, when the streams end', () => {
    const stage = newStage();
    const clients = [1, 2, 3].map((port) => stage.watch(`host:${port}`, 'job', 200 * port));
    clients.push(stage.watch('host:4', 'job', MANY));
    for (const { call } of clients) call.events?.cancelled();
    stage.links.advance(500);
    expect(stage.ratios).toEqual([0, 0]);
  });
});

describe('a watch that resumes', () => {
  it('survives on a member whose memory another client has filled', () => {
    const stage = new Stage(UNLIMITED_MEMORY, UNLIMITED_MEMORY, small());
    const leaker = stage.watch('host:1', 'job', MANY);
    const other = stage.watch('host:2', 'other', 20);
    stage.link(1);
    stage.links.unlink(stage.member(0));
    stage.links.advance(1_000);
    stage.put('other19');
    stage.put('job0');
    expect(leaker.outcomes).toEqual(['created', 'lost', 'event']);
    expect(other.outcomes).toEqual(['created', 'event']);
  });

  it.each([1, 2])('moves on from the full member %d to one that has room', (full) => {
    const capacities = [0, 1, 2].map((index) => (index === full ? small() : UNLIMITED_MEMORY));
    const stage = new Stage(UNLIMITED_MEMORY, ...capacities);
    const client = stage.watch('host:1', 'job', MANY);
    stage.link(1);
    stage.link(2);
    stage.links.unlink(stage.member(0));
    stage.links.advance(1_000);
    stage.put(`job${MANY - 1}`);
    expect(client.outcomes).toEqual(['created', 'event']);
  });

  it('survives on a member that has no room for all shared watches', () => {
    const stage = new Stage(UNLIMITED_MEMORY, UNLIMITED_MEMORY, small(4));
    // The second client's watches are shared, and stay so.
    const [first] = [1, 2].map((port) => stage.watch(`host:${port}`, 'job', 3 * MANY));
    first?.call.events?.cancelled();
    const others = [3, 4].map((port) => stage.watch(`host:${port}`, 'other'));
    stage.link(1);
    stage.links.unlink(stage.member(0));
    stage.links.advance(2_000);
    stage.put('other0');
    for (const other of others) expect(other.outcomes).toEqual(['created', 'event']);
  });

  it('is canceled if it is among the newest of the largest client, and the memory has shrunk', () => {
    const capacity = small();
    const stage = new Stage(UNLIMITED_MEMORY, capacity);
    const leaker = stage.watch('host:1', 'job', MANY);
    const other = stage.watch('host:2', 'other');
    capacity.heapBytes /= 2;
    stage.links.advance(3_000);
    stage.put('job0');
    stage.put('other0');
    expect(leaker.outcomes).toEqual(['created', 'refused', 'lost', 'event']);
    expect(other.outcomes).toEqual(['created', 'event']);
    expect(stage.ratios[1]).toBeCloseTo(1, 1);
  });
});

describe('a client port', () => {
  let stage: Stage;
  let port: ClientPort;

  beforeEach(async () => {
    stage = new Stage(small(4));
    const { router, ledger } = stage.links.gateway;
    port = await new ClientPort(router, { ledger }).listen();
  });

  afterEach(() => port.close());

  /** Resolves with the beginning of the response, or with '' if the connection is closed. */
  async function request(path: string, sockets: Socket[]): Promise<string> {
    const socket = connect(Number(new URL(port.url).port), '127.0.0.1');
    sockets.push(socket);
    let text: string | null = null;
    socket.on('data', (bytes) => (text ??= String(bytes))).on('error', () => (text ??= ''));
    socket.on('close', () => (text ??= ''));
    await once(socket, 'connect');
    socket.write(`GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
    await until(() => {
      stage.links.advance(20);
      return text !== null;
    });
    return text ?? '';
  }

  it.each(['/api/events?key=a', '/v2/keys/a?wait=true'])(
    'refuses %s before new connections, and releases both',
    async (path) => {
      const { clients } = stage.links.gateway.ledger;
      const sockets: Socket[] = [];
      while (clients.usage.ratio < 1 && sockets.length < 500) await request(path, sockets);
      expect(clients.usage).toMatchObject({ kind: 'streams', owner: '127.0.0.1' });
      expect(await request('/version', sockets)).toMatch(/^HTTP\/1.1 200/);
      for (const socket of sockets) socket.destroy();
      await until(() => clients.usage.ratio < 0.05);
    },
  );

  it('closes new connections of a host that holds too many', async () => {
    const sockets: Socket[] = [];
    while ((await request('/version', sockets)) !== '' && sockets.length < 900);
    expect(sockets.slice(0, -1).filter(({ destroyed }) => destroyed)).toHaveLength(0);
    expect(stage.links.gateway.ledger.clients.usage.ratio).toBeCloseTo(1, 2);
    expect(stage.links.gateway.ledger.clients.usage).toMatchObject({ kind: 'connections' });
    for (const socket of sockets) socket.destroy();
    await until(() => stage.links.gateway.ledger.clients.usage.ratio < 0.05);
    expect(await request('/version', sockets)).toMatch(/^HTTP\/1.1 200/);
    sockets.at(-1)?.destroy();
  });
});
