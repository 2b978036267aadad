/**
 * Serves `/debug/pprof/` (`--enable-pprof`) with the paths that Go's tools expect:
 * `profile?seconds=30` for CPU and `heap` for memory.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import {
  type HeapProfiler,
  type Profiler as Cpu,
  type Runtime,
  Session,
} from 'node:inspector/promises';
import { timerMs } from '@conclave/base';
import { type Frame, type Profile, type StackSample, encodeProfile } from './pprof-encode.js';

const ROOT = '/debug/pprof/';
const SECONDS_DEFAULT = 30;
const SECONDS_MAX = 600;

const INDEX = `Available profiles (open with go tool pprof URL):
  ${ROOT}profile?seconds=N   CPU profile of the next N seconds (default ${SECONDS_DEFAULT})
  ${ROOT}heap                memory profile of the JavaScript heap
  ${ROOT}cmdline             command line of this process
`;

/** The handler returns false for a path outside `/debug/pprof/`. */
export function pprofPage(): (
  request: IncomingMessage,
  response: ServerResponse,
  path: string,
) => boolean {
  const profiler = new Profiler();
  return (request, response, path) => {
    if (!path.startsWith(ROOT) && path !== ROOT.slice(0, -1)) return false;
    const page = path.slice(ROOT.length);
    serve(profiler, page, request, response).catch((error: unknown) => {
      sendText(response, 500, `${(error as Error).message}\n`);
    });
    return true;
  };
}

async function serve(
  profiler: Profiler,
  page: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  switch (page) {
    case '':
      return sendText(response, 200, INDEX);
    case 'cmdline':
      return sendText(response, 200, process.argv.join('\0'));
    case 'heap':
      return sendProfile(response, page, encodeProfile(await profiler.heap()));
    case 'profile': {
      const query = new URLSearchParams((request.url ?? '').split('?')[1] ?? '');
      const seconds = Number(query.get('seconds') ?? SECONDS_DEFAULT);
      if (!(seconds > 0 && seconds <= SECONDS_MAX)) {
        return sendText(
          response,
          400,
          `seconds must be a positive number, at most ${SECONDS_MAX}\n`,
        );
      }
      const gone = new Promise<void>((done) => response.once('close', done));
      const profile = await profiler.cpu(seconds * 1_000, gone);
      if (profile === null) return sendText(response, 500, 'cpu profiling already in use\n');
      return sendProfile(response, page, encodeProfile(profile));
    }
    default:
      return sendText(response, 404, `no such profile: ${page}\n\n${INDEX}`);
  }
}

function sendProfile(response: ServerResponse, name: string, body: Buffer): void {
  response.setHeader('Content-Type', 'application/octet-stream');
  response.setHeader('Content-Disposition', `attachment; filename="${name}"`);
  response.setHeader('Content-Length', body.length);
  response.end(body);
}

function sendText(response: ServerResponse, status: number, text: string): void {
  response.statusCode = status;
  response.setHeader('Content-Type', 'text/plain; charset=utf-8');
  response.setHeader('Content-Length', Buffer.byteLength(text));
  response.end(text);
}

/** 100 samples per second, as in Go. The overhead is negligible. */
const CPU_INTERVAL_US = 10_000;
/** The average number of allocated bytes per sample, as in Go. */
const HEAP_INTERVAL_BYTES = 512 * 1024;
/** The function name that V8 gives to idle time. */
const IDLE = '(idle)';

/**
 * CPU and heap profiles from V8's profilers. Buffers and RocksDB allocate outside the JavaScript
 * heap, so the heap profile does not include them.
 */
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
