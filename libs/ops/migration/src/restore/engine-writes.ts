/** Bulk writes to an engine that has no readers yet. */
import type { DiskDone, Engine, EngineOp, EngineRow } from '@conclave/base';

/** Writes one batch while the caller reads the next. `add` waits for the previous batch. */
export class RowWriter {
  readonly #engine: Engine;
  #written = Promise.resolve();

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  async add(rows: readonly EngineRow[]): Promise<void> {
    await this.#written;
    this.#written = writeRows(this.#engine, rows);
    // The next call awaits it. If there is none, the engine retains its first failure.
    this.#written.catch(() => undefined);
  }

  async end(): Promise<void> {
    await this.#written;
  }
}

export function writeRows(engine: Engine, rows: readonly EngineRow[]): Promise<void> {
  return writeOps(
    engine,
    rows.map(({ key, value }) => ({ type: 'put', key, value })),
  );
}

export function writeOps(engine: Engine, ops: readonly EngineOp[]): Promise<void> {
  return ops.length === 0 ? Promise.resolve() : whenWritten((done) => engine.write(ops, done));
}

/** Adapts a write that takes a `DiskDone` callback to a promise. */
export function whenWritten(begin: (done: DiskDone) => void): Promise<void> {
  return new Promise((resolve, reject) =>
    begin((failure) =>
      failure === null
        ? resolve()
        : reject(new Error(`cannot write the state: ${failure.message}`)),
    ),
  );
}
