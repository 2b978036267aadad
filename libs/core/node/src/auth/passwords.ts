/**
 * Hashes and verifies passwords with bcrypt on Node's thread pool. Concurrency is limited so that
 * other work can proceed.
 *
 * Concurrent checks of the same password against the same hash share one job, and a correct password
 * is cached as an HMAC under a key that never leaves this process. Thousands of clients that reconnect
 * as one user therefore cost one bcrypt check. Wrong passwords are never cached.
 */
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { Fifo, type PasswordError, type Passwords, type Probe } from '@conclave/base';
import { type Cache, CacheMap } from '@conclave/memory';

/** The part of the `bcrypt` package that is used. It is loaded on first use. */
interface Bcrypt {
  hash(password: string, cost: number): Promise<string>;
  compare(password: string, hash: string): Promise<boolean>;
}

export interface PasswordOptions {
  /** The cost of new hashes. Each increment doubles the work. */
  readonly cost: number;
  /** The number of concurrent jobs. Defaults to half of the processors. */
  readonly parallel?: number;
  /** The number of queued jobs. Defaults to 1,024, which is about a minute of work for one thread. */
  readonly waitingMax?: number;
}

/** bcrypt ignores any further bytes. */
const PASSWORD_BYTES_MAX = 72;
/** About 65,000 passwords. */
const CACHE_BYTES = 14 * 1024 * 1024;
const CACHE_ENTRY_BYTES = 215;
/** The memory of all waiting callers. Each counts its request and `WAITER_BYTES`. */
const WAITING_BYTES_MAX = 64 * 1024 * 1024;
const WAITER_BYTES = 1024;
/** A caller may sign a token, so the results of a shared job are spread over event-loop iterations. */
const DELIVERY_MS = 5;

type HashDone = Parameters<Passwords['hash']>[1];
type VerifyDone = Parameters<Passwords['verify']>[2];

/** `value` is the new hash, or for a check, the hash if it matches. Otherwise it is ''. */
type Waiter = (error: PasswordError | null, value: string) => void;

interface Job {
  /** Identifies the jobs that have the same result. */
  readonly key: string | symbol;
  readonly waiters: Set<Waiter>;
  work(bcrypt: Bcrypt): Promise<string>;
}

export class BcryptPasswords implements Passwords {
  readonly #cost: number;
  readonly #parallel: number;
  readonly #waitingMax: number;
  readonly #probe: Probe;
  readonly #load: () => Bcrypt;
  /** The queued and running jobs. */
  readonly #jobs = new Map<Job['key'], Job>();
  /** Oldest first. */
  readonly #queued = new Set<Job>();
  readonly #deliveries = new Fifo<() => void>();
  #waitingBytes = 0;
  /** Maps a bcrypt hash to the HMAC of its password. A string takes less memory than a buffer. */
  readonly #verified = new CacheMap<string>(CACHE_BYTES, () => CACHE_ENTRY_BYTES);
  readonly #key = randomBytes(32);

  constructor(options: PasswordOptions, probe: Probe, load = loadBcrypt) {
    this.#cost = options.cost;
    this.#parallel = options.parallel ?? Math.max(1, availableParallelism() >> 1);
    this.#waitingMax = options.waitingMax ?? 1_024;
    this.#probe = probe;
    this.#load = load;
  }

  get cache(): Cache {
    return this.#verified;
  }

  get hasBacklog(): boolean {
    return this.#queued.size > 0;
  }

  hash(password: string, done: HashDone, requestBytes = 0): () => void {
    if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX) return later(() => done('too-long', ''));
    return this.#join(Symbol(), (bcrypt) => bcrypt.hash(password, this.#cost), done, requestBytes);
  }

  verify(password: string, hash: string, done: VerifyDone, requestBytes = 0): () => void {
    const digest = createHmac('sha256', this.#key).update(password).digest();
    const cached = this.#verified.get(hash);
    if (cached !== undefined && timingSafeEqual(Buffer.from(cached, 'latin1'), digest)) {
      return later(() => done(null, true));
    }
    const work = async (bcrypt: Bcrypt): Promise<string> => {
      if (!(await bcrypt.compare(password, hash))) return '';
      this.#verified.set(hash, digest.toString('latin1'));
      return hash;
    };
    const key = digest.toString('base64') + hash;
    return this.#join(key, work, (error, value) => done(error, value !== ''), requestBytes);
  }

  /** Waits for the job with this key, which is queued if it does not exist. */
  #join(key: Job['key'], work: Job['work'], done: Waiter, requestBytes: number): () => void {
    const bytes = WAITER_BYTES + requestBytes;
    const shared = this.#jobs.get(key);
    const isFull = shared === undefined && this.#queued.size >= this.#waitingMax;
    if (isFull || this.#waitingBytes + bytes > WAITING_BYTES_MAX) {
      return later(() => done('busy', ''));
    }
    const job = shared ?? { key, waiters: new Set(), work };
    if (shared === undefined) {
      this.#jobs.set(key, job);
      this.#queued.add(job);
      setImmediate(() => this.#next());
    }
    const leave = (): boolean => {
      if (!job.waiters.delete(waiter)) return false;
      this.#waitingBytes -= bytes;
      if (job.waiters.size === 0 && this.#queued.delete(job)) this.#jobs.delete(key);
      return true;
    };
    const waiter: Waiter = (error, value) => {
      if (leave()) done(error, value);
    };
    job.waiters.add(waiter);
    this.#waitingBytes += bytes;
    return () => void leave();
  }

  #next(): void {
    for (const job of this.#queued) {
      if (this.#jobs.size - this.#queued.size >= this.#parallel) return;
      this.#queued.delete(job);
      void this.#run(job);
    }
  }

  /** A missing native addon fails the job, not the member. */
  async #run(job: Job): Promise<void> {
    let result: Parameters<Waiter>;
    try {
      result = [null, await job.work(this.#load())];
    } catch (error) {
      this.#probe.log('error', 'failed to hash or verify a password', {
        error: (error as Error).message,
      });
      result = ['broken', ''];
    }
    this.#jobs.delete(job.key);
    if (this.#deliveries.length === 0) setImmediate(() => this.#deliver());
    for (const waiter of job.waiters) this.#deliveries.push(() => waiter(...result));
    this.#next();
  }

  #deliver(): void {
    const endMs = performance.now() + DELIVERY_MS;
    while (this.#deliveries.length > 0 && performance.now() < endMs) this.#deliveries.shift()?.();
    if (this.#deliveries.length > 0) setImmediate(() => this.#deliver());
  }
}

function loadBcrypt(): Bcrypt {
  return require('bcrypt') as Bcrypt;
}

function later(task: () => void): () => void {
  const timer = setImmediate(task);
  return () => clearImmediate(timer);
}
