/**
 * Profiles of this process by V8's own profilers: where the time goes, and who holds the heap. Buffers and
 * RocksDB keep their memory outside of the heap, so it is not in the second one.
 */
import { Session } from 'node:inspector/promises';
import type { HeapProfiler, Profiler as Cpu, Runtime } from 'node:inspector/promises';
import { timerMs } from '@conclave/base';

import type { Frame, Profile, StackSample } from './pprof-encode.js';

/** As Go's profiler: a hundred samples a second cost next to nothing. */
const CPU_INTERVAL_US = 10_000;
/** As Go's: on average one sample in so many bytes allocated. */
const HEAP_INTERVAL_BYTES = 512 * 1024;
/** V8 writes time without work as a function. */
const IDLE = '(idle)';

export class Profiler {
  readonly #session = new Session();
  readonly #heapReady: Promise<unknown>;
  readonly #startMs = Date.now();
  #isBusy = false;

  /** From now on samples who allocates; what is freed leaves the profile again. */
  constructor() {
    this.#session.connect();
    this.#heapReady = this.#session.post('HeapProfiler.startSampling', {
      samplingInterval: HEAP_INTERVAL_BYTES,
    });
  }

  /** The next while; ends early when `stop` resolves. Null: another one is under way. */
  async cpu(ms: number, stop: Promise<void>): Promise<Profile | null> {
    if (this.#isBusy) return null;
    this.#isBusy = true;
    const session = this.#session;
    const wallMs = Date.now();
    let timer: NodeJS.Timeout | undefined;
    try {
      await session.post('Profiler.enable');
      await session.post('Profiler.setSamplingInterval', { interval: CPU_INTERVAL_US });
      await session.post('Profiler.start');
      await Promise.race([stop, new Promise((done) => (timer = setTimeout(done, timerMs(ms))))]);
      const { profile } = await session.post('Profiler.stop');
      return cpuProfile(profile, wallMs);
    } finally {
      clearTimeout(timer);
      this.#isBusy = false;
    }
  }

  /** What the heap holds of all that was allocated since the start. */
  async heap(): Promise<Profile> {
    await this.#heapReady;
    const { profile } = await this.#session.post('HeapProfiler.getSamplingProfile');
    const samples: StackSample[] = [];
    const walk = (node: HeapProfiler.SamplingHeapProfileNode, above: readonly Frame[]): void => {
      const stack = node === profile.head ? above : [frameOf(node.callFrame), ...above];
      if (node.selfSize > 0) samples.push({ stack, values: [node.selfSize] });
      for (const child of node.children) walk(child, stack);
    };
    walk(profile.head, []);
    return {
      types: [['inuse_space', 'bytes']],
      samples,
      period: HEAP_INTERVAL_BYTES,
      wallMs: Date.now(),
      durationMs: Date.now() - this.#startMs,
    };
  }
}

function cpuProfile(profile: Cpu.Profile, wallMs: number): Profile {
  const { nodes, samples = [], timeDeltas = [] } = profile;
  const spent = new Map<number, { count: number; us: number }>();
  for (const [at, id] of samples.entries()) {
    const node = spent.get(id) ?? { count: 0, us: 0 };
    node.count++;
    // A sample stands for the time until the next one.
    node.us += Math.max(0, timeDeltas[at + 1] ?? CPU_INTERVAL_US);
    spent.set(id, node);
  }
  const parents = new Map<number, Cpu.ProfileNode>();
  for (const node of nodes) for (const child of node.children ?? []) parents.set(child, node);
  const stacks: StackSample[] = [];
  for (const node of nodes) {
    const { count, us } = spent.get(node.id) ?? { count: 0, us: 0 };
    if (count === 0 || node.callFrame.functionName === IDLE) continue;
    const stack: Frame[] = [];
    for (let at: Cpu.ProfileNode | undefined = node; at !== undefined; at = parents.get(at.id)) {
      // The root is no function.
      if (parents.has(at.id)) stack.push(frameOf(at.callFrame));
    }
    stacks.push({ stack, values: [count, us * 1_000] });
  }
  return {
    types: [
      ['samples', 'count'],
      ['cpu', 'nanoseconds'],
    ],
    samples: stacks,
    period: CPU_INTERVAL_US * 1_000,
    wallMs,
    durationMs: (profile.endTime - profile.startTime) / 1_000,
  };
}

function frameOf({ functionName, url, lineNumber }: Runtime.CallFrame): Frame {
  return { name: functionName || '(anonymous)', file: url, line: Math.max(1, lineNumber + 1) };
}
