import { type Entry, decodeRaftFrame, encodeRaftFrames } from '@conclave/wire';
import { notice } from '../raft/notice.js';
import { DelayMeter } from './delay-meter.js';

/** Two voters, whose clocks are unrelated. `run` returns what the first has measured. */
function setUp() {
  let nowMs = 1_000;
  const clock = { monotonicMs: () => 0, wallMs: () => 0, cpuMs: () => nowMs };
  let own = new DelayMeter(clock);
  const peer = new DelayMeter(clock);
  const peerMs = (): number => nowMs + 77_777;
  const stamped = (meter: DelayMeter, atMs: number) => {
    const message = { ...notice(1, false), timing: meter.outgoing(1n, notice(1, false), atMs) };
    const [frame] = encodeRaftFrames({ clusterId: 1n, from: 1n, to: 2n }, [message]);
    return decodeRaftFrame(frame!, 1, 2)[0]!;
  };
  return (
    seconds: number,
    roundTripMs: number,
    { bytes = 0, peerWorkMs = 0, stepMs = 1_000, restarts = false, address = 'a' } = {},
  ) => {
    if (restarts) own = new DelayMeter(clock);
    const entries = [{ data: new Uint8Array(bytes) } as Entry];
    for (let i = 0; i < seconds; i++, nowMs += stepMs) {
      peer.incoming(1n, stamped(own, nowMs), peerMs());
      nowMs += 300;
      own.incoming(1n, { ...stamped(peer, peerMs()), entries }, nowMs + roundTripMs);
      peer.polled(peerMs(), peerWorkMs);
      for (const meter of [own, peer]) meter.endSecond(nowMs, [1n], 2, () => address);
    }
    return { ...own.own, confirmedAtMs: own.confirmedAtMs };
  };
}

test('separates a lasting delay from the distance and from a short stall', () => {
  const run = setUp();
  expect(run(7, 80)).toMatchObject({ distanceMs: 80, delayMs: 0, peakDelayMs: 0 });
  expect(run(3, 280)).toMatchObject({ distanceMs: 80, delayMs: 0, peakDelayMs: 200 });
  expect(run(1, 280)).toMatchObject({ distanceMs: 80, delayMs: 200 });
  expect(run(4, 80).delayMs).toBe(0);
});

test('stops confirming a delay as soon as it ends', () => {
  const run = setUp();
  run(7, 80);
  const earlier = run(6, 280).confirmedAtMs;
  const { confirmedAtMs } = run(1, 280);
  expect(confirmedAtMs).toBeGreaterThan(earlier);
  expect(run(3, 80)).toMatchObject({ delayMs: 200, confirmedAtMs });
});

test('counts the long retransmissions of a link that also has frequent short ones', () => {
  const run = setUp();
  run(7, 2);
  expect(run(5, 42).delayMs).toBe(40);
  expect(run(2, 202).delayMs).toBe(80);
});

test.each([
  ['at its address still has a delay', 'a', { distanceMs: 2, delayMs: 200 }],
  ['at a new address has a new distance', 'b', { distanceMs: 202, delayMs: 0 }],
])('a member that restarts %s', (_name, address, expected) => {
  const run = setUp();
  run(7, 2);
  expect(run(9, 202, { restarts: true, address })).toMatchObject(expected);
});

test('regards a delay as distance after a day', () => {
  const run = setUp();
  run(7, 2);
  expect(run(12, 202, { stepMs: 3_600_000 }).delayMs).toBe(200);
  run(13, 202, { stepMs: 3_600_000 });
  expect(run(1, 202)).toMatchObject({ distanceMs: 202, delayMs: 0 });
});

test.each([{ bytes: 5 << 20 }, { peerWorkMs: 100 }])(
  'does not count a delay from load: %j',
  (load) => {
    const run = setUp();
    run(7, 2);
    expect(run(12, 202, load)).toMatchObject({ delayMs: 0, peakDelayMs: 0 });
  },
);
