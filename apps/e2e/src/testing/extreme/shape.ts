/** A shape is a family of legal requests that grows with one number, `n`. */
import type { Channel, ClientCall, Random } from '@conclave/base';
import type { MethodDescriptor } from '@conclave/wire';
import { type HttpRequestSpec, sendHttp } from '../clients/json-client.js';

export interface Shape {
  readonly name: string;
  /** N for real members. */
  readonly size: number;
  /** The shape calls RPCs that only members and gateways may call, so it runs only in process. */
  readonly isInternal?: boolean;
  /** The shape runs on three members even with `--single`. */
  readonly needsFollowers?: boolean;
  /** Creates the data in a new cluster, and returns the requests to measure. */
  prepare(target: Target, n: number): Promise<() => Promise<unknown>>;
}

/** The limits of the members under test. */
export const REQUEST_BYTES_MAX = 32 * 1024 * 1024;
export const TXN_OPS_MAX = 200_000;

const IN_FLIGHT = 64;

export interface Stream<Request> {
  send(fields: Partial<Request>): void;
  /** Resolves once `check` is true after a response. Rejects if the stream ends first. */
  until(check: () => boolean): Promise<void>;
}

export interface TargetOptions {
  readonly random: Random;
  /** Returns the channel that serves a method. */
  readonly channel: (path: string) => Channel;
  /** `host:port` of the HTTP endpoints. */
  readonly endpoint: string;
  /** A peer URL on which no server listens. */
  readonly unusedUrl: string;
}

/** The member that receives a shape's requests. Nothing is retried. */
export class Target {
  readonly random: Random;
  readonly unusedUrl: string;
  /** Sent with every call. */
  metadata = new Map<string, string>();
  /** The gRPC paths that were called. */
  readonly called = new Set<string>();
  /** Set by a shape that moves the leadership on purpose. */
  movesLeader = false;
  httpInFlight = 0;
  readonly #options: TargetOptions;

  constructor(options: TargetOptions) {
    this.#options = options;
    this.random = options.random;
    this.unusedUrl = options.unusedUrl;
  }

  /** Returns the last response of a unary or server-streaming call. */
  call<Q, R>(method: MethodDescriptor<Q, R>, fields: Partial<Q> = {}): Promise<R> {
    return new Promise((resolve, reject) => {
      let last: Uint8Array;
      const call = this.#open(
        method,
        (bytes) => (last = bytes),
        (error) => (error === null ? resolve(method.response.decode(last)) : reject(error)),
      );
      call.send(method.request.encode(method.request.create(fields)));
      call.halfClose();
    });
  }

  /** Opens a stream that stays open until the cluster stops. */
  stream<Q, R>(method: MethodDescriptor<Q, R>, receive: (response: R) => void): Stream<Q> {
    let failure: Error | null = null;
    let wake = (): void => undefined;
    const call = this.#open(
      method,
      (bytes) => {
        receive(method.response.decode(bytes));
        wake();
      },
      (error) => {
        failure = error ?? new Error(`${method.name}: the stream ended`);
        wake();
      },
    );
    return {
      send: (fields) => {
        call.send(method.request.encode(method.request.create(fields)));
        if (!method.clientStreaming) call.halfClose();
      },
      until: (check) =>
        new Promise((resolve, reject) => {
          wake = () => (check() ? resolve() : failure !== null && reject(failure));
          wake();
        }),
    };
  }

  async http(request: HttpRequestSpec, expectedStatus = 200): Promise<void> {
    this.httpInFlight++;
    const { status, body } = await sendHttp(this.#options.endpoint, request).finally(
      () => this.httpInFlight--,
    );
    if (status !== expectedStatus) throw new Error(`HTTP ${status}: ${body.slice(0, 200)}`);
  }

  /** Returns the numbers below `n` in random order. */
  shuffled(n: number): number[] {
    const numbers: number[] = [];
    for (let i = 0; i < n; i++) {
      const other = this.random.below(i + 1);
      numbers[i] = numbers[other] ?? i;
      numbers[other] = i;
    }
    return numbers;
  }

  /** Runs `action` for each number below `n`, in random order and concurrently. */
  async each(n: number, action: (i: number) => Promise<unknown>): Promise<void> {
    const left = this.shuffled(n);
    const work = async (): Promise<void> => {
      for (let i = left.pop(); i !== undefined; i = left.pop()) await action(i);
    };
    await Promise.all(Array.from({ length: IN_FLIGHT }, work));
  }

  /** Returns bytes that do not compress. */
  bytes(length: number): Buffer {
    const words = Uint32Array.from({ length: Math.ceil(length / 4) }, () => this.random.uint32());
    return Buffer.from(words.buffer, 0, length);
  }

  #open(
    { path, name }: Pick<MethodDescriptor, 'path' | 'name'>,
    message: (bytes: Uint8Array) => void,
    ended: (error: Error | null) => void,
  ): ClientCall {
    this.called.add(path);
    return this.#options.channel(path).open(path, this.metadata, null, {
      message,
      ended: (code, text) => ended(code === 0 ? null : new Error(`${name}: ${text.slice(0, 200)}`)),
      drained: () => undefined,
    });
  }
}

/** Accepts an error that matches `expected` in place of a response. */
export function orRejected(expected: RegExp, call: Promise<unknown>): Promise<unknown> {
  return call.catch((error: Error) => {
    if (!expected.test(error.message)) throw error;
  });
}

/** The result of one shape at one size. */
export interface Measurement {
  /** The work of all members, in the runner's unit. */
  readonly work: number;
  /** Printed with the result. */
  readonly detail: string;
  readonly failures: readonly string[];
  /** The gRPC paths that the measured requests called. */
  readonly called: ReadonlySet<string>;
}

export type Step = (t: Target, n: number) => Promise<unknown>;

/** `setup` is not measured. */
export function shape(name: string, size: number, setup: Step | null, measured: Step): Shape {
  return {
    name,
    size,
    prepare: async (t, n) => {
      await setup?.(t, n);
      return () => measured(t, n);
    },
  };
}
