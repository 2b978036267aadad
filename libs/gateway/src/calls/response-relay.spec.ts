import { Status } from '@conclave/base';
import { RESPONSE_MEMORY_EXHAUSTED } from '@conclave/memory';
import { RangeRequest } from '@conclave/wire';
import { KIB, Sender, response, setUp } from '../testing/large-lists.js';

test('collects a response that fits, and starts over if the member fails', () => {
  const { router, attempts, start, lose } = setUp(4096 * KIB);
  const client = start();
  new Sender(attempts[0], response(1n)).sendUntilPaused(60_000, 900 * KIB);
  expect(client.message).toBeNull();
  lose();
  expect(RangeRequest.decode(attempts[1]?.request as Uint8Array).revision).toBe(0);
  expect(client.receives(new Sender(attempts[1], response(2n, 8)), response(2n, 8))).toBe(true);
  expect(router.openCalls).toBe(0);
});

test.each([
  ['arrives slowly', 2_000, null, true],
  ['stalls', 8_000, null, false],
  ["exceeds the client's deadline", 2_000, 5_000, false],
])('a collected response that %s', (_name, pauseMs, timeoutMs, succeeds) => {
  const { clock, attempts, start } = setUp(4096 * KIB);
  const client = start(timeoutMs);
  const sender = new Sender(attempts[0], response(1n));
  for (let i = 0; i < 5; i++) {
    sender.sendUntilPaused(60_000, sender.at + 1);
    clock.run(pauseMs);
  }
  expect(client.receives(sender, response(1n))).toBe(succeeds);
  expect(client.failure).toBe(succeeds ? '' : '14 etcdserver: request timed out');
});

describe('a response that does not fit', () => {
  function relaying() {
    const test = setUp(1024 * KIB);
    const client = test.start();
    const sender = new Sender(test.attempts[0], response(1n));
    sender.sendUntilPaused();
    return { ...test, client, sender };
  }

  test("is relayed at the client's speed, for longer than the request timeout", () => {
    const { clock, router, client, sender } = relaying();
    expect(sender.at).toBeLessThan(200 * KIB);
    clock.run(10_000);
    expect(client.receives(sender, response(1n))).toBe(true);
    expect([router.openCalls, sender.isPaused]).toEqual([0, false]);
  });

  test('continues on another member at the same revision', () => {
    const { attempts, client, lose } = relaying();
    lose();
    expect(RangeRequest.decode(attempts[1]?.request as Uint8Array).revision).toBe(42);
    const second = new Sender(attempts[1], response(1n << 40n));
    second.sendUntilPaused(7_001);
    expect(client.receives(second, response(1n))).toBe(true);
  });

  test('continues on a member that does not stream', () => {
    const { attempts, client, lose } = relaying();
    lose();
    attempts[1]?.onResponse(response(300n));
    expect(Buffer.from(response(1n)).equals(client.message?.join() as Uint8Array)).toBe(true);
  });

  test('fails if the other member returns different data', () => {
    const { router, attempts, cancelled, client, lose } = relaying();
    lose();
    new Sender(attempts[1], response(2n, 8)).sendUntilPaused();
    expect(client.failure).toMatch(/^14 /);
    expect([router.openCalls, cancelled]).toEqual([0, [attempts[1]]]);
  });

  test('cancels the call to the member if the client leaves', () => {
    const { router, attempts, cancelled, client } = relaying();
    client.message?.cancel();
    expect([router.openCalls, cancelled]).toEqual([0, attempts]);
  });

  test('waits for memory, is rejected if too many wait, and evicts a stalled reader', () => {
    const { clock, attempts, start, client } = relaying();
    const others = [1, 2, 3].map((i) => {
      const other = start();
      const sender = new Sender(attempts[i], response(1n));
      sender.sendUntilPaused();
      return { other, sender };
    });
    const exhausted = `${Status.UNAVAILABLE} ${RESPONSE_MEMORY_EXHAUSTED}`;
    expect(others.map(({ other }) => other.message !== null)).toEqual([true, false, false]);
    expect(others[2]?.other.failure).toBe(exhausted);
    clock.run(2_500);
    expect(client.failure).toBe(exhausted);
    expect(others[1]?.other.receives(others[1].sender, response(1n))).toBe(true);
  });
});
