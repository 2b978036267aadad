/**
 * Compresses and decompresses values with zstd, off the event loop. Each value is one frame.
 *
 * A few values are compressed on Node's thread pool. A worker thread, which takes about 10 MiB, is
 * started only for a batch with more.
 */
import type { Worker } from 'node:worker_threads';
import { CompressedValue, type StoredValue } from '@conclave/base';
import type { Encoder } from '@toondepauw/node-zstd';
import { compressionDictionary } from './compression-dictionary.js';
import { type ZstdDecoder, loadZstd } from './zstd.js';

/** Smaller values cost almost as much to compress, and save little. */
export const COMPRESSED_BYTES_MIN = 1024;
const LEVEL = 1;
const POOL_VALUES_MAX = 64;
/** Half of the thread pool, so that a write of the log does not wait for a thread. */
const POOL_TASKS_MAX = 8;
/** Limits the bytes that are copied in one event-loop iteration. */
const COMPRESS_STEP_BYTES = 4 * 1024 * 1024;
/** Just below a power of two, because the addon doubles its output buffer. */
const DECOMPRESS_STEP_BYTES = 480 * 1024;
/** The steps of one read that run in parallel. */
const DECOMPRESS_STEPS_MAX = 3;

/** A sample of random bytes has about 101 distinct values, and one of text fewer than 70. */
const SAMPLE_BYTES = 128;
const DISTINCT_BYTES_MAX = 88;

/** Returns false for a small value, and for one that appears to be encrypted or compressed. */
export function isCompressible(value: Uint8Array): boolean {
  if (value.length < COMPRESSED_BYTES_MIN) return false;
  const seen = new Int32Array(256 / 32);
  const stride = Math.floor(value.length / SAMPLE_BYTES);
  let distinct = 0;
  for (let i = 0; i < SAMPLE_BYTES; i++) {
    const byte = value[i * stride] as number;
    const word = seen[byte >> 5] as number;
    distinct += (~word >>> (byte & 31)) & 1;
    seen[byte >> 5] = word | (1 << (byte & 31));
  }
  return distinct <= DISTINCT_BYTES_MAX;
}

async function encodeOnPool(
  encoder: Encoder,
  values: readonly Uint8Array[],
): Promise<Uint8Array[]> {
  const frames: Uint8Array[] = [];
  for (let at = 0; at < values.length; at += POOL_TASKS_MAX) {
    const group = values.slice(at, at + POOL_TASKS_MAX);
    frames.push(...(await Promise.all(group.map((value) => encoder.encode(value as Buffer)))));
  }
  return frames;
}

export class Compression {
  /** Null without the addon. Values are then stored uncompressed. */
  readonly #encoder: Encoder | null;
  readonly #decode: ZstdDecoder;
  #thread: CompressionThread | null = null;

  /** Throws `missing-library`. */
  constructor() {
    const { addon, decode } = loadZstd();
    this.#encoder = addon && new addon.Encoder(LEVEL, compressionDictionary());
    this.#decode = decode;
  }

  /**
   * Returns the values in order, with null for those that shrink by less than an eighth. The frames
   * are valid until the next call. Calls must not overlap.
   */
  async compress(values: readonly Uint8Array[]): Promise<(CompressedValue | null)[]> {
    const results: (CompressedValue | null)[] = [];
    for (const step of splitBySize(values, COMPRESS_STEP_BYTES)) {
      const isLast = results.length + step.length === values.length;
      (await this.#encode(step)).forEach((frame, i) => {
        const { length } = step[i] as Uint8Array;
        if (frame === null || frame.length >= length * 0.875) results.push(null);
        else results.push(new CompressedValue(isLast ? frame : new Uint8Array(frame), length));
      });
    }
    return results;
  }

  #encode(values: readonly Uint8Array[]): Promise<(Uint8Array | null)[]> {
    const encoder = this.#encoder;
    if (encoder === null) return Promise.resolve(values.map(() => null));
    if (this.#thread === null && values.length <= POOL_VALUES_MAX) {
      return encodeOnPool(encoder, values);
    }
    this.#thread ??= new CompressionThread({
      addon: require.resolve('@toondepauw/node-zstd'),
      level: LEVEL,
      dictionary: compressionDictionary(),
    });
    return this.#thread.encode(values);
  }

  async close(): Promise<void> {
    await this.#thread?.close();
  }

  /** Decompresses and concatenates the parts in one call. */
  async join(parts: readonly StoredValue[]): Promise<Uint8Array> {
    const length = parts.reduce((sum, part) => sum + part.length, 0);
    const output = await this.#decode(parts, length);
    if (output.length !== length) {
      throw new Error(`decompression returned ${output.length} bytes, expected ${length}`);
    }
    return new Uint8Array(output.buffer, output.byteOffset, length);
  }

  /**
   * Replaces each compressed value in the array. Many frames are decompressed in one call,
   * so the results are views of a few shared buffers.
   */
  async decompress(values: (StoredValue | null)[]): Promise<void> {
    const compressed = values.filter((value) => value instanceof CompressedValue);
    let next = 0;
    const steps = [...splitBySize(compressed, DECOMPRESS_STEP_BYTES)];
    while (steps.length > 0) {
      const running = steps.splice(0, DECOMPRESS_STEPS_MAX);
      const outputs = await Promise.all(running.map((step) => this.join(step)));
      for (const [i, { buffer, byteOffset }] of outputs.entries()) {
        let offset = byteOffset;
        for (const value of running[i] as CompressedValue[]) {
          next = values.indexOf(value, next);
          values[next] = new Uint8Array(buffer, offset, value.length);
          offset += value.length;
        }
      }
    }
  }
}

/** Splits the items into runs that end as soon as they reach `bytes`. */
function* splitBySize<T extends { readonly length: number }>(
  items: readonly T[],
  bytes: number,
): Generator<T[]> {
  for (let start = 0, end = 0; start < items.length; start = end) {
    for (let sum = 0; end < items.length && sum < bytes; end++) sum += (items[end] as T).length;
    yield items.slice(start, end);
  }
}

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

/**
 * Compresses many values at once in a worker thread. The addon's asynchronous call takes one value,
 * and costs the event loop several times as much as copying the value to another thread.
 */
class CompressionThread {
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
