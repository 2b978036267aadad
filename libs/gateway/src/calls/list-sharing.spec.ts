import { CallerMetadata, Status } from '@conclave/base';
import { RESPONSE_MEMORY_EXHAUSTED } from '@conclave/memory';
import { EtcdError } from '@conclave/wire';
import { KIB, Sender, response, setUp } from '../testing/large-lists.js';

const TICK_MS = 50;
const RESPONSE = response(1n);

/** Two lists occupy the slots. `attempts` has only the later calls. */
function busy(budgetBytes = 4096 * KIB, timeoutMs: number | null = null) {
  const bench = setUp(budgetBytes);
  const running = [bench.start(timeoutMs), bench.start(timeoutMs)];
  expect(bench.attempts.splice(0)).toHaveLength(2);
  const respond = (index: number): Sender => {
    const sender = new Sender(bench.attempts[index], RESPONSE);
    sender.sendUntilPaused();
    bench.clock.run(1);
    return sender;
  };
  return { ...bench, running, respond };
}

test('waiting lists share a call, which a later list does not join', () => {
  const { attempts, start, running, respond, router } = busy();
  const waiting = Array.from({ length: 20 }, () => start());
  expect(attempts).toHaveLength(0);
  running[0]?.cancel();
  const late = start();
  const sender = respond(0);
  for (const one of waiting) expect(one.receives(sender, RESPONSE)).toBe(true);
  expect([late.message, attempts.length]).toEqual([null, 2]);
  expect(late.receives(respond(1), RESPONSE)).toBe(true);
  running[1]?.cancel();
  expect(router.openCalls).toBe(0);
});

test.each([
  { metadata: { token: 'a' } },
  { metadata: { authorization: 'a' } },
  { metadata: { [CallerMetadata.COMMON_NAME]: 'a' } },
  { metadata: { 'key-glob': 'a*' } },
  { metadata: { hasleader: 'true' } },
  { limit: 1 },
])('a list with %j makes its own call', (difference) => {
  const { attempts, start } = busy();
  start();
  start(null, difference);
  expect(attempts).toHaveLength(1);
});

test("every list reaches a member's access log", () => {
  const { attempts, start, members } = busy();
  for (const member of members) Object.assign(member, { needsClientAddresses: true });
  start();
  start();
  expect(attempts).toHaveLength(2);
});

test('a call starts and continues only while it has a client', () => {
  const { clock, attempts, cancelled, start, router } = busy();
  start().cancel();
  clock.run(TICK_MS);
  const [first, second] = [start(), start()];
  clock.run(TICK_MS);
  first.cancel();
  expect([attempts.length, cancelled.length]).toEqual([1, 0]);
  second.cancel();
  expect([cancelled.length, router.openCalls]).toEqual([1, 2]);
});

test('each client has its own deadline, also across a failover', () => {
  const { clock, start, respond, lose } = busy(4096 * KIB, 9_000);
  const [short, long] = [start(200), start(5_000)];
  clock.run(1_000);
  expect(short.failure).toContain(EtcdError.TIMEOUT);
  lose();
  expect(long.receives(respond(1), RESPONSE)).toBe(true);
});

test('all clients receive an error', () => {
  const { clock, start, attempts } = busy();
  const clients = [start(), start()];
  clock.run(TICK_MS);
  attempts[0]?.onError(Status.PERMISSION_DENIED, 'denied', 'handler');
  expect(clients.map(({ failure }) => failure)).toEqual(['7 denied', '7 denied']);
});

test.each([
  ['10.0.0.1:2', '10.0.0.1:1'],
  ['10.0.0.2:1', ''],
])('a call that 10.0.0.1 shares with %s has the address "%s"', (address, expected) => {
  const { clock, start, attempts } = busy();
  start(null, { address: '10.0.0.1:1' });
  start(null, { address });
  clock.run(TICK_MS);
  expect(attempts[0]?.writeSequence?.address).toBe(expected);
});

test('a stalled client holds memory until it is needed, and does not delay the others', () => {
  const { clock, start, respond } = busy();
  const [stalled, departed, fast] = [start(), start(), start()];
  clock.run(TICK_MS);
  const sender = respond(0);
  departed.message?.cancel();
  expect(fast.receives(sender, RESPONSE)).toBe(true);
  for (let limit = 1; limit <= 8; limit++) {
    start(null, { limit });
    respond(limit);
  }
  clock.run(2_500);
  expect([stalled.failure, fast.failure]).toEqual([`14 ${RESPONSE_MEMORY_EXHAUSTED}`, '']);
});

test('the memory of a response is free once its clients have finished', () => {
  const { clock, start, respond, attempts } = busy();
  for (let round = 0; round < 3; round++) {
    const [reader, departed] = [start(), start()];
    clock.run(TICK_MS);
    reader.receives(respond(round), RESPONSE);
    departed.message?.cancel();
  }
  expect(attempts).toHaveLength(3);
});

test('a response that does not fit is read separately for each client', () => {
  const { clock, start, respond, router } = busy(1024 * KIB);
  const [slow, fast] = [start(), start()];
  clock.run(TICK_MS);
  const paused = respond(0);
  expect(fast.receives(respond(1), RESPONSE)).toBe(true);
  expect(slow.receives(paused, RESPONSE)).toBe(true);
  expect(router.openCalls).toBe(2);
});
