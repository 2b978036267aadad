/** Writing many rows into an engine that nobody reads yet. */
import type { DiskDone, Engine, EngineOp, EngineRow } from '@conclave/base';

/** One batch is written while the next rows are read: `add` waits for the batch before. */
export class RowWriter {
  readonly #engine: Engine;
  #written = Promise.resolve();

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  async add(rows: readonly EngineRow[]): Promise<void> {
    await this.#written;
    this.#written = writeRows(this.#engine, rows);
    // Awaited by the next; if there is none, the engine keeps its first failure.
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
  return ops.length === 0 ? Promise.resolve() : ended((done) => engine.write(ops, done));
}

/** `begin` starts what writes, and hands on how it is told of the end. */
export function ended(begin: (done: DiskDone) => void): Promise<void> {
  return new Promise((resolve, reject) =>
    begin((failure) =>
      failure === null
        ? resolve()
        : reject(new Error(`cannot write the state: ${failure.message}`)),
    ),
  );
}
