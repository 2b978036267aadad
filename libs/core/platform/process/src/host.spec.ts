import { SliceScheduler } from './host.js';

/** An event loop with a virtual clock. */
class Loop {
  nowMs = 0;
  readonly log: string[] = [];
  #tasks: (() => void)[] = [];
  readonly scheduler = new SliceScheduler({ monotonicMs: () => this.nowMs }, (task) => {
    this.#tasks.push(task);
  });

  startJob(name: string, slices: number, sliceMs: number): void {
    this.scheduler.background(() => {
      this.nowMs += sliceMs;
      this.log.push(name);
      if (slices > 1) this.startJob(name, slices - 1, sliceMs);
    });
  }

  /** Runs one iteration in which input takes `inputMs`, and returns the names of its slices. */
  iterate(inputMs = 0): string {
    this.nowMs += inputMs;
    for (const task of this.#tasks.splice(0)) task();
    return this.log.splice(0).join('');
  }
}

describe('SliceScheduler', () => {
  it('runs long slices one per iteration, in round-robin order', () => {
    const loop = new Loop();
    for (const name of 'abc') loop.startJob(name, 2, 1);
    const iterations = Array.from({ length: 7 }, () => loop.iterate());
    expect(iterations).toEqual(['a', 'b', 'c', 'a', 'b', 'c', '']);
  });

  it('runs short slices together, but only one of each job', () => {
    const loop = new Loop();
    for (const name of 'abc') loop.startJob(name, 2, 0.01);
    expect([loop.iterate(), loop.iterate()]).toEqual(['abc', 'abc']);
  });

  it('does not queue other tasks behind slices', () => {
    const loop = new Loop();
    for (let i = 0; i < 100; i++) loop.startJob('a', 1, 1);
    loop.scheduler.yieldTo(() => loop.log.push('!'));
    expect(loop.iterate()).toBe('a!');
  });

  it('gives jobs a bounded share of a busy event loop', () => {
    const loop = new Loop();
    for (let i = 0; i < 100; i++) loop.startJob('a', 1, 1);
    expect(loop.iterate(8)).toHaveLength(4);
    expect(loop.iterate(1_000)).toHaveLength(10);
  });
});
