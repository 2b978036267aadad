import { type StatusCode, Status, encodeUtf8 } from '@conclave/base';
import {
  type KeyValue,
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  RangeResponse,
  ResponseHeader,
  TxnResponse,
} from '@conclave/wire';
import { type StoreCallback, PublisherClaim } from './claim.js';

const LEASE = 77n;

class ClaimHarness {
  nowMs = 0;
  readonly calls: { method: string; done: StoreCallback }[] = [];
  readonly events: string[] = [];
  readonly claim: PublisherClaim;

  constructor() {
    this.claim = new PublisherClaim(
      { key: '_own/claim', owner: 'me', ttlS: 6, pollMs: 500 },
      {
        nowMs: () => this.nowMs,
        call: (method, _request, done) => {
          this.calls.push({ method: method.slice(method.lastIndexOf('/') + 1), done });
        },
        won: () => this.events.push('won'),
        lost: (why) => this.events.push(`lost: ${why}`),
        observed: () => undefined,
      },
    );
  }

  tick(nowMs: number): void {
    this.nowMs = nowMs;
    this.claim.tick();
  }

  /** Completes the pending call, which must be `method`. */
  respond(method: string, response: Uint8Array | null, code: StatusCode = Status.OK): void {
    const { done, ...open } = this.calls.shift() ?? { method: 'nothing', done: () => undefined };
    expect(open).toEqual({ method });
    done(code, '', response);
  }

  win(): void {
    this.claim.campaign();
    this.tick(0);
    this.respond('Range', range(null));
    this.respond(
      'LeaseGrant',
      LeaseGrantResponse.encode({ header: null, ID: LEASE, TTL: 6, error: '' }),
    );
    this.respond('Txn', txn(true));
  }
}

function range(kv: Partial<KeyValue> | null): Uint8Array {
  const empty = { key: encodeUtf8('k'), value: encodeUtf8('other'), lease: 1n };
  const rest = { createRevision: 1, modRevision: 1, version: 1 };
  const kvs = kv === null ? [] : [{ ...empty, ...rest, ...kv }];
  const header = ResponseHeader.create({ revision: 5 });
  return RangeResponse.encode({ header, kvs, more: false, count: kvs.length });
}

function txn(succeeded: boolean): Uint8Array {
  return TxnResponse.encode({ header: null, succeeded, responses: [] });
}

const keepAlive = (TTL: number): Uint8Array =>
  LeaseKeepAliveResponse.encode({ header: null, ID: LEASE, TTL });

test('acquires a free claim, and renews the lease after a third of its TTL', () => {
  const harness = new ClaimHarness();
  harness.win();
  expect([harness.events, harness.claim.isHeld]).toEqual([['won'], true]);
  harness.tick(2_000);
  harness.respond('LeaseKeepAlive', keepAlive(6));
  harness.nowMs = 7_999;
  expect(harness.claim.isHeld).toBe(true);
  harness.nowMs = 8_000;
  expect(harness.claim.isHeld).toBe(false);
});

test('does not acquire a claim that is held, or before it campaigns', () => {
  const harness = new ClaimHarness();
  harness.tick(0);
  harness.respond('Range', range(null));
  harness.claim.campaign();
  harness.tick(500);
  harness.respond('Range', range({}));
  expect(harness.calls).toEqual([]);
});

test('revokes the lease if the transaction fails or its outcome is unknown', () => {
  for (const code of [Status.OK, Status.UNAVAILABLE]) {
    const harness = new ClaimHarness();
    harness.claim.campaign();
    harness.tick(0);
    harness.respond('Range', range(null));
    harness.respond(
      'LeaseGrant',
      LeaseGrantResponse.encode({ header: null, ID: LEASE, TTL: 6, error: '' }),
    );
    harness.respond('Txn', code === Status.OK ? txn(false) : null, code);
    harness.respond('LeaseRevoke', null);
    expect(harness.events).toEqual([]);
  }
});

test('loses the claim first after a pause longer than the TTL', () => {
  const harness = new ClaimHarness();
  harness.win();
  harness.tick(60_000);
  expect(harness.events).toEqual(['won', 'lost: the publisher lease expired']);
});

test('loses the claim if the lease expires or the key is overwritten', () => {
  const gone = new ClaimHarness();
  gone.win();
  gone.tick(2_000);
  gone.respond('LeaseKeepAlive', keepAlive(0));
  expect(gone.events).toEqual(['won', 'lost: the publisher lease no longer exists']);
  const taken = new ClaimHarness();
  taken.win();
  taken.tick(600);
  taken.respond('Range', range({ lease: 99n }));
  expect(taken.events).toEqual(['won', 'lost: the publisher key was deleted or overwritten']);
});

test('revokes the lease on resigning', () => {
  const harness = new ClaimHarness();
  harness.win();
  let done = false;
  harness.claim.resign(() => (done = true));
  expect(harness.events).toEqual(['won', 'lost: resigned']);
  harness.respond('LeaseRevoke', null);
  expect(done).toBe(true);
});

test('does not read a key that is known to be current, but renews its lease', () => {
  const harness = new ClaimHarness();
  harness.win();
  for (harness.nowMs of [1_000, 2_000]) harness.claim.tick(true);
  expect(harness.calls.map(({ method }) => method)).toEqual(['LeaseKeepAlive']);
});
