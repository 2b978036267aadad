/** The child process that runs tests on instrumented sources. It handles one request at a time. */
import { type CollectedTest, collectTests } from './test-collector.js';

export type Request =
  | { readonly type: 'sources'; readonly sources: Record<string, string> }
  | { readonly type: 'load'; readonly file: string; readonly mutant: string | null }
  | {
      readonly type: 'run';
      readonly file: string;
      readonly index: number;
      readonly mutant: string | null;
      readonly stepsMax: number;
    };

export interface Response {
  readonly error: string | null;
  /** The mutants whose code was reached. Empty if a mutant was active. */
  readonly reached: string[];
  /** How often the test reached the active mutant, or any mutant if none was active. */
  readonly steps: number;
  /** The names of the file's tests, in response to `load`. */
  readonly names: string[];
}

const loader = require('../run.cjs') as { transform(file: string, source: string): string };
const files = new Map<string, CollectedTest[]>();
const reached = new Set<string>();
let active: string | null = null;
let steps = 0;
let stepsMax = 0;

// Instrumented code calls the first function before each mutant, and the second if none is active.
Object.assign(globalThis, {
  stryMutAct_9fa48(id: string): boolean {
    if (active === null) reached.add(id);
    else if (id !== active) return false;
    // This ends most endless loops sooner than a timeout, and without a new process.
    if (++steps > stepsMax) throw new Error('endless loop');
    return id === active;
  },
  stryCov_9fa48(): void {},
});

async function handle(request: Request): Promise<string[]> {
  if (request.type === 'sources') {
    loader.transform = (file, source) => request.sources[file] ?? source;
    return [];
  }
  active = request.mutant;
  steps = 0;
  stepsMax = request.type === 'run' ? request.stepsMax : Infinity;
  const tests = files.get(request.file) ?? collectTests(request.file);
  files.set(request.file, tests);
  if (request.type === 'load') return tests.map(({ name }) => name);
  await tests[request.index]!.run();
  return [];
}

process.on('message', (request: Request) => {
  const respond = (error: string | null, names: string[]): void =>
    void process.send!({ error, names, steps, reached: [...reached] } satisfies Response);
  reached.clear();
  handle(request).then(
    (names) => respond(null, names),
    (error: unknown) => respond(String(error).slice(0, 1_000), []),
  );
});
