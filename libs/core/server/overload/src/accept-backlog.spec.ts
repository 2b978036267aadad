import { ACCEPTS_PER_ITERATION, AcceptBacklog, BACKLOG_MAX } from './accept-backlog.js';
import { VirtualLoop } from './testing/virtual-loop.js';

const ITERATION_MS = 20;

function setUp() {
  const loop = new VirtualLoop();
  const listener = { size: BACKLOG_MAX, discards: 0 };
  const backlog = new AcceptBacklog(loop.input, {
    resize: (size) => (listener.size = size),
    discard: () => listener.discards++,
  });
  /** In each iteration, `left` of the `accepted` clients leave without a response. */
  const run = (ms: number, accepted: number, left: number): void =>
    loop.run(ms, () => {
      backlog.accepted(accepted);
      for (let i = 0; i < left; i++) backlog.unanswered();
      loop.work(ITERATION_MS);
    });
  return { loop, listener, run };
}

test.each([
  ['a standing queue whose clients are served', ACCEPTS_PER_ITERATION, 2],
  ['clients that leave an empty queue', 4, 4],
])('%s keep the long queue', (_name, accepted, left) => {
  const { loop, listener, run } = setUp();
  run(5_000, accepted, left);
  expect(listener).toEqual({ size: BACKLOG_MAX, discards: 0 });
  expect(loop.overloaded.get('connection')).toBeUndefined();
});

test('a flood shortens the queue, which grows again without further connections', () => {
  const { loop, listener, run } = setUp();
  run(2_000, ACCEPTS_PER_ITERATION, 15);
  expect((listener.size / ACCEPTS_PER_ITERATION) * ITERATION_MS).toBeLessThan(500);
  expect(listener.discards).toBe(1);
  expect(loop.overloaded.get('connection')).toBe(1);
  loop.run(7_000);
  expect(listener).toEqual({ size: BACKLOG_MAX, discards: 1 });
  expect(loop.overloaded.get('connection')).toBe(0);
  expect(loop.hasTimers).toBe(false);
});
