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
    backlog.batchEnded(accepted, accepted === 16, (nowMs += 50));
  }
}

test('a standing queue of departed clients is shortened, discarded once, and restored afterward', () => {
  run(400, 16, 16);
  expect([size, backlog.isDiscarding]).toEqual([128, true]);
  run(10_000, 16, 16);
  expect([size, backlog.isDiscarding]).toEqual([128, false]);
  run(2_400, 0, 0);
  expect([size, backlog.isShort]).toEqual([BACKLOG_MAX, false]);
});

test.each([
  ['a standing queue whose clients are served', 16, 4],
  ['clients that leave without a standing queue', 15, 15],
])('nothing changes for %s', (_name, accepted, unanswered) => {
  run(10_000, accepted, unanswered);
  expect([size, backlog.isDiscarding]).toEqual([BACKLOG_MAX, false]);
});
