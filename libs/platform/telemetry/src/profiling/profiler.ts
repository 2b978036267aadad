/**
 * CPU and heap profiles from V8's profilers. Buffers and RocksDB allocate outside the JavaScript
 * heap, so the heap profile does not include them.
 */
import { Session } from 'node:inspector/promises';
import type { HeapProfiler, Profiler as Cpu, Runtime } from 'node:inspector/promises';
import { timerMs } from '@conclave/base';

import type { Frame, Profile, StackSample } from './pprof-encode.js';

/** 100 samples per second, as in Go. The overhead is negligible. */
const CPU_INTERVAL_US = 10_000;
/** The average number of allocated bytes per sample, as in Go. */
const HEAP_INTERVAL_BYTES = 512 * 1024;
/** The function name that V8 gives to idle time. */
const IDLE = '(idle)';

export class Profiler {
  readonly #session = new Session();
  readonly #heapReady: Promise<unknown>;
  readonly #startMs = Date.now();
  #isBusy = false;

  /** Starts sampling allocations. Freed objects are removed from the profile. */
  constructor() {
    this.#session.connect();
    this.#heapReady = this.#session.post('HeapProfiler.startSampling', {
      samplingInterval: HEAP_INTERVAL_BYTES,
    });
  }

  /**
   * Profiles for `ms`, or until `stop` resolves. Returns null if another profile is in progress.
   */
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

  /** Returns the live allocations made since the profiler was created. */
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
    // A sample accounts for the time until the next one.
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
      // The root node is not a function.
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
