import { AcceptBacklog, BACKLOG_MAX } from './accept-backlog.js';

let [size, nowMs] = [0, 0];
let backlog: AcceptBacklog;
beforeEach(() => {
  [size, nowMs] = [BACKLOG_MAX, 0];
  backlog = new AcceptBacklog((next) => (size = next));
});

/** Every 50 ms, accepts `accepted` connections of at most 16. */
function run(ms: number, accepted: number, unanswered: number): void {
  for (const endMs = nowMs + ms; nowMs < endMs;) {
    backlog.unanswered += unanswered;
    backlog.batchEnded(accepted, (nowMs += 50));
  }
}

test('a standing queue of departed clients is shortened, discarded once, and restored afterward', () => {
  run(400, 16, 16);
  expect([size, backlog.isDiscarding]).toEqual([3, true]);
  run(10_000, 4, 1);
  expect([size, backlog.isDiscarding, backlog.isDropping]).toEqual([3, false, true]);
  for (let i = 0; i < 7; i++) backlog.poll((nowMs += 500));
  expect([size, backlog.isShort]).toEqual([BACKLOG_MAX, false]);
});

test('a short queue grows if its clients are served', () => {
  run(400, 16, 16);
  for (let i = 0; i < 200; i++) run(50, Math.min(16, size + 1), 0);
  expect(size).toBeGreaterThan(16);
});

test.each([
  ['a standing queue whose clients are served', 16, 4],
  ['clients that leave without a standing queue', 15, 15],
])('nothing changes for %s', (_name, accepted, unanswered) => {
  run(10_000, accepted, unanswered);
  expect([size, backlog.isDiscarding]).toEqual([BACKLOG_MAX, false]);
});
