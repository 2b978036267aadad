/**
 * `jest --coverage`. Jest instruments only the modules that it loads itself, so this instruments those that
 * tools/run.cjs loads. Child processes and worker threads are not counted.
 */
import * as path from 'node:path';

interface FileCoverage {
  readonly s: Record<string, number>;
  readonly f: Record<string, number>;
  readonly b: Record<string, number[]>;
}

interface Instrumenter {
  instrumentSync(code: string, file: string, sourceMap: unknown): string;
}

const ROOT = path.join(__dirname, '../..');
const SOURCE_MAP_COMMENT = /^\/\/# sourceMappingURL=data:application\/json;base64,/m;
const PRODUCT =
  /^(libs|apps)\/(?!test-support\/|e2e\/|.*\/testing\/|.*\/generated\/|.*\.spec\.ts$)/;
/** It runs the text of a function in a worker thread, where the counters do not exist. */
const SENT_TO_WORKER = 'libs/core/platform/storage/src/rocksdb/compression.ts';

export function instrumentSources(): void {
  const { createInstrumenter } = require('istanbul-lib-instrument') as {
    createInstrumenter(options: object): Instrumenter;
  };
  const instrumenter = createInstrumenter({ autoWrap: true });
  const loader = require('../run.cjs') as { instrument(file: string, code: string): string };
  loader.instrument = (file, compiled) => {
    const name = path.relative(ROOT, file);
    if (!PRODUCT.test(name) || name === SENT_TO_WORKER) return compiled;
    const [code = '', sourceMap = ''] = compiled.split(SOURCE_MAP_COMMENT);
    return instrumenter.instrumentSync(
      code,
      file,
      JSON.parse(Buffer.from(sourceMap, 'base64').toString()),
    );
  };
}

/** Returns the counts since the last call. A worker's modules outlive each test file. */
export function takeCoverage(): Record<string, FileCoverage> {
  const all = (Reflect.get(globalThis, '__coverage__') ?? {}) as Record<string, FileCoverage>;
  const used = Object.entries(all).filter(([, { s }]) => Object.values(s).some(Boolean));
  const taken = structuredClone(Object.fromEntries(used));
  for (const [, { s, f, b }] of used) {
    for (const counts of [s, f]) for (const key in counts) counts[key] = 0;
    for (const counts of Object.values(b)) counts.fill(0);
  }
  return taken;
}
