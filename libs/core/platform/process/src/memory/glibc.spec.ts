import { MallocTrimmer } from './glibc.js';

let nowMs = 0;
let busyMs = 0;
const clock = { monotonicMs: () => nowMs, busyMs: () => busyMs };

function tryAfter(ms: number, trimmer: MallocTrimmer, bufferMib = 100): void {
  nowMs += ms;
  trimmer.trimIfDue(bufferMib * 2 ** 20);
}

describe('MallocTrimmer', () => {
  it('starts a trim five seconds after the previous one has finished', () => {
    const started: (() => void)[] = [];
    const trimmer = new MallocTrimmer(clock, () => (done) => started.push(done));
    tryAfter(4_999, trimmer);
    expect(started).toHaveLength(0);
    tryAfter(1, trimmer);
    tryAfter(60_000, trimmer);
    expect(started).toHaveLength(1);
    started[0]?.();
    tryAfter(4_999, trimmer);
    expect(started).toHaveLength(1);
    tryAfter(1, trimmer);
    expect(started).toHaveLength(2);
  });

  it('does not trim after an interval in which the event loop was busy', () => {
    const trim = jest.fn();
    const trimmer = new MallocTrimmer(clock, () => trim);
    busyMs += 2_000;
    tryAfter(5_000, trimmer);
    expect(trim).not.toHaveBeenCalled();
    busyMs += 1_000;
    tryAfter(5_000, trimmer);
    expect(trim).toHaveBeenCalledTimes(1);
  });

  it('trims a busy process that has few buffers', () => {
    const trim = jest.fn();
    const trimmer = new MallocTrimmer(clock, () => trim);
    busyMs += 5_000;
    tryAfter(5_000, trimmer, 40);
    expect(trim).toHaveBeenCalledTimes(1);
  });

  it('looks for malloc_trim only once if it is missing', () => {
    const load = jest.fn(() => null);
    const trimmer = new MallocTrimmer(clock, load);
    tryAfter(5_000, trimmer);
    tryAfter(5_000, trimmer);
    expect(load).toHaveBeenCalledTimes(1);
  });
});
