/**
 * Compresses many values at once in a worker thread. The addon's asynchronous call takes one value,
 * and costs the event loop several times as much as copying the value to another thread.
 */
import type { Worker } from 'node:worker_threads';

export interface EncoderSettings {
  /** The path of the zstd package. */
  readonly addon: string;
  readonly level: number;
  readonly dictionary: Uint8Array;
}

/** In a response, a frame replaces the start of its value. A length of 0 means that it did not fit. */
interface Message {
  readonly buffer: ArrayBuffer;
  readonly lengths: readonly number[];
}

const BUFFER_BYTES_MIN = 1024 * 1024;

/** The thread runs the source text of this function, so it must not use anything outside it. */
function serve(load: NodeJS.Require): void {
  const { parentPort, workerData } = load(
    'node:worker_threads',
  ) as typeof import('node:worker_threads');
  const { addon, level, dictionary } = workerData as EncoderSettings;
  const { Encoder } = load(addon) as typeof import('@toondepauw/node-zstd');
  const encoder = new Encoder(level, dictionary as Buffer);
  parentPort?.on('message', ({ buffer, lengths }: Message) => {
    let offset = 0;
    const frameLengths = lengths.map((length) => {
      const value = new Uint8Array(buffer, offset, length);
      offset += length;
      const frame = encoder.encodeSync(value as Buffer);
      if (frame.length > length) return 0;
      value.set(frame);
      return frame.length;
    });
    parentPort.postMessage({ buffer, lengths: frameLengths }, [buffer]);
  });
}

export class CompressionThread {
  readonly #worker: Worker;
  #buffer = new ArrayBuffer(0);
  #pending: { resolve(response: Message): void; reject(error: unknown): void } | null = null;
  #error: unknown = null;

  constructor(settings: EncoderSettings) {
    const threads = require('node:worker_threads') as typeof import('node:worker_threads');
    this.#worker = new threads.Worker(`(${serve.toString()})(require)`, {
      eval: true,
      workerData: settings,
      // Frames are freed only by garbage collection, which a small young generation keeps frequent.
      resourceLimits: { maxYoungGenerationSizeMb: 1 },
    });
    this.#worker.on('message', (response: Message) => this.#pending?.resolve(response));
    this.#worker.on('error', (error) => this.#pending?.reject((this.#error = error)));
  }

  /**
   * Returns one frame per value, or null if it would be longer. The frames are valid until the next
   * call. Calls must not overlap.
   */
  async encode(values: readonly Uint8Array[]): Promise<(Uint8Array | null)[]> {
    if (this.#error !== null) throw this.#error as Error;
    const lengths = values.map((value) => value.length);
    const total = lengths.reduce((sum, length) => sum + length, 0);
    const size = Math.max(total, BUFFER_BYTES_MIN);
    const buffer = this.#buffer.byteLength === size ? this.#buffer : new ArrayBuffer(size);
    const input = new Uint8Array(buffer);
    let end = 0;
    const offsets = values.map((value) => {
      input.set(value, end);
      end += value.length;
      return end - value.length;
    });
    this.#worker.ref();
    const response = await new Promise<Message>((resolve, reject) => {
      this.#pending = { resolve, reject };
      this.#worker.postMessage({ buffer, lengths }, [buffer]);
    });
    this.#worker.unref();
    this.#buffer = response.buffer;
    return response.lengths.map((length, i) =>
      length === 0 ? null : new Uint8Array(response.buffer, offsets[i], length),
    );
  }

  async close(): Promise<void> {
    await this.#worker.terminate();
  }
}
