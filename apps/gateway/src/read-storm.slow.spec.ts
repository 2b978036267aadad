/** One client reads at four times the speed of the store, in virtual time. */
import { type CallHandler, type RequestHeaders, Status, encodeUtf8, peerAt } from '@conclave/base';
import { AuthService, EtcdError, KvService, RangeRequest, prefixRange } from '@conclave/wire';
import { ApiCluster } from '../../../libs/core/server/api/src/testing/api-cluster.js';
import { MemoryLinks } from './testing/memory-links.js';

const STEP_MS = 20;
const READS_PER_STEP = 2;
const TIMEOUT_MS = 2_000;

class Storm {
  readonly cluster = new ApiCluster().settle();
  /** The number of calls with each outcome, by client. */
  outcomes: Record<string, Record<string, number>> = {};
  readonly #links: MemoryLinks;
  readonly #handler: CallHandler;
  readonly #fields: Partial<RangeRequest>;
  #sent = 0;
  /** The reads that have reached a store. They take their time even if the caller has left. */
  readonly #reads: (() => void)[] = [];
  readonly #deadlines: { readonly dueMs: number; expire(): void }[] = [];
  readonly #token: RequestHeaders['metadata'];

  constructor(server: string, fields: Partial<RangeRequest>) {
    const { cluster } = this;
    cluster.addUser('ann', 'root');
    cluster.enableAuthentication();
    this.#token = cluster.login('ann');
    this.#links = new MemoryLinks(
      cluster,
      cluster.members.map(({ peerUrl }) => peerUrl),
    );
    for (const member of cluster.members) {
      this.#links.link(member);
      // The store's time is work of the member.
      Object.assign(member.running.clock, { idleMs: () => 0 });
      const { store } = member.running.machine;
      const range = store.range.bind(store);
      jest.spyOn(store, 'range').mockImplementation((...read) => {
        this.#reads.push(() => void range(...read));
        return null;
      });
    }
    this.#links.advance(200);
    this.#handler =
      server === 'gateway' ? this.#links.gateway.router : cluster.clientPort(cluster.currentLeader);
    this.#fields = fields;
  }

  get readsInProgress(): number {
    return this.#reads.length;
  }

  run(seconds: number, factor: number): void {
    this.outcomes = {};
    for (let ms = 0; ms < 1_000 * seconds; ms += STEP_MS) {
      for (let i = 0; i < factor * READS_PER_STEP; i++) this.#send('culprit', '10.0.0.1:1');
      if (ms % 500 === 0) this.#send('bystander', '10.0.0.2:1');
      if (ms % 500 === 0) this.#send('renewal', '10.0.0.1:1', true);
      for (const read of this.#reads.splice(0, READS_PER_STEP)) read();
      this.#links.advance(STEP_MS);
      while ((this.#deadlines[0]?.dueMs ?? Infinity) <= this.cluster.nowMs)
        this.#deadlines.shift()?.expire();
    }
  }

  #send(client: string, address: string, isUrgent = false): void {
    let isEnded = false;
    const record = (outcome: string): void => {
      isEnded = true;
      const counts = (this.outcomes[client] ??= {});
      counts[outcome] = (counts[outcome] ?? 0) + 1;
    };
    const origin = { metadata: this.#token, peer: peerAt(address), isUrgent };
    const events = this.#handler.open({
      headers: { ...origin, method: KvService.range.path, timeoutMs: TIMEOUT_MS },
      send: () => true,
      end: (code, text) => record(code === Status.OK ? 'ok' : text),
      pauseInput() {},
      resumeInput() {},
    });
    // Unless the fields have a limit, lists differ, so that a gateway cannot combine them.
    const limit = this.#fields.rangeEnd ? ++this.#sent : 0;
    events.message(RangeRequest.encode(RangeRequest.create({ limit, ...this.#fields })));
    const expire = (): void => {
      if (isEnded) return;
      record('timeout');
      events.cancelled(true);
    };
    this.#deadlines.push({ dueMs: this.cluster.nowMs + TIMEOUT_MS, expire });
  }
}

const SERVED = { ok: expect.any(Number) };

test('a gateway serves a storm of equal lists', () => {
  const storm = new Storm('gateway', { ...prefixRange('a'), limit: 0 });
  storm.run(5, 4);
  expect(storm.outcomes).toEqual({ culprit: SERVED, bystander: SERVED, renewal: SERVED });
});

describe.each([
  ['lists', 'member', prefixRange('a')],
  ['lists', 'gateway', prefixRange('a')],
  ['gets', 'member', { key: encodeUtf8('a'), serializable: true }],
  ['gets', 'gateway', { key: encodeUtf8('a'), limit: 1 }],
])('a storm of %s at a %s', (_type, server, fields) => {
  let storm: Storm;
  beforeEach(() => {
    storm = new Storm(server, fields);
    storm.run(1, 0.5);
    // The queue is longest before the overload is detected.
    storm.run(2, 4);
  });

  test('costs only its client, and ends with its cause', () => {
    storm.run(6, 4);
    storm.run(5, 4);
    const { culprit, ...others } = storm.outcomes;
    expect(others).toEqual({ bystander: SERVED, renewal: SERVED });
    expect(culprit?.[EtcdError.TOO_MANY_REQUESTS]).toBeGreaterThan(1_000);
    expect(culprit?.['ok']).toBeGreaterThan((0.5 * 5_000 * READS_PER_STEP) / STEP_MS);
    storm.run(5, 0.5);
    storm.run(2, 0.5);
    expect(storm.outcomes).toEqual({ culprit: SERVED, bystander: SERVED, renewal: SERVED });
  });

  test('does not serve queued reads from the partial copy of an import', () => {
    for (const { running } of storm.cluster.members)
      Object.defineProperty(running.machine, 'importPhase', { value: 'copying' });
    const { readsInProgress } = storm;
    storm.run(2, 0);
    expect(storm.outcomes['culprit']?.['ok']).toBeLessThanOrEqual(readsInProgress + READS_PER_STEP);
  });

  test('does not serve the queued reads of a user who has lost the permission', () => {
    storm.cluster.ok(AuthService.userRevokeRole, { name: 'ann', role: 'root' });
    const { readsInProgress } = storm;
    storm.run(2, 0);
    const { culprit } = storm.outcomes;
    expect(culprit?.['ok']).toBeLessThanOrEqual(readsInProgress + READS_PER_STEP);
    expect(culprit?.[EtcdError.PERMISSION_DENIED]).toBeGreaterThan(50);
  });
});
