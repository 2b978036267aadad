/**
 * Hashes and verifies passwords with bcrypt on Node's thread pool. Concurrency is limited so that
 * other work can proceed, and the queue is limited so that requests do not time out in it.
 *
 * A correct password is cached as an HMAC under a key that never leaves this process. A thousand
 * clients that reconnect as one user therefore cost one bcrypt check. Wrong passwords are never
 * cached.
 */
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { availableParallelism } from 'node:os';
import type { PasswordError, Passwords, Probe } from '@conclave/base';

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
  /** The queue length. Defaults to 64, which is a few seconds of work. */
  readonly waitingMax?: number;
}

/** bcrypt ignores any further bytes. */
const PASSWORD_BYTES_MAX = 72;
const CACHE_ENTRIES_MAX = 1_024;

type HashDone = Parameters<Passwords['hash']>[1];
type VerifyDone = Parameters<Passwords['verify']>[2];

interface Job {
  /** Completes the job from the cache, if the password was verified while it was queued. */
  completeFromCache(): boolean;
  work(bcrypt: Bcrypt): Promise<void>;
  refuse(refusal: PasswordError): void;
}

export class BcryptPasswords implements Passwords {
  readonly #cost: number;
  readonly #parallel: number;
  readonly #waitingMax: number;
  readonly #probe: Probe;
  readonly #load: () => Bcrypt;
  #waiting: Job[] = [];
  #running = 0;
  /** Maps a bcrypt hash to the HMAC of its password. */
  readonly #verified = new Map<string, Buffer>();
  readonly #key = randomBytes(32);

  constructor(options: PasswordOptions, probe: Probe, load = loadBcrypt) {
    this.#cost = options.cost;
    this.#parallel = options.parallel ?? Math.max(1, availableParallelism() >> 1);
    this.#waitingMax = options.waitingMax ?? 64;
    this.#probe = probe;
    this.#load = load;
  }

  hash(password: string, done: HashDone): () => void {
    const refuse = (refusal: PasswordError): void => done(refusal, '');
    if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX) return later(() => refuse('too-long'));
    return this.#enqueue({
      completeFromCache: () => false,
      work: async (bcrypt) => done(null, await bcrypt.hash(password, this.#cost)),
      refuse,
    });
  }

  verify(password: string, hash: string, done: VerifyDone): () => void {
    const digest = createHmac('sha256', this.#key).update(password).digest();
    const isCached = (): boolean => {
      const cached = this.#verified.get(hash);
      return cached !== undefined && timingSafeEqual(cached, digest);
    };
    if (isCached()) return later(() => done(null, true));
    return this.#enqueue({
      completeFromCache: () => {
        if (!isCached()) return false;
        done(null, true);
        return true;
      },
      work: async (bcrypt) => {
        const isMatch = await bcrypt.compare(password, hash);
        if (isMatch) this.#cache(hash, digest);
        done(null, isMatch);
      },
      refuse: (refusal) => done(refusal, false),
    });
  }

  #enqueue(job: Job): () => void {
    if (this.#waiting.length >= this.#waitingMax) return later(() => job.refuse('busy'));
    this.#waiting.push(job);
    setImmediate(() => this.#next());
    return () => void (this.#waiting = this.#waiting.filter((other) => other !== job));
  }

  #next(): void {
    for (let job = this.#waiting[0]; job !== undefined; job = this.#waiting[0]) {
      if (job.completeFromCache()) this.#waiting.shift();
      else if (this.#running >= this.#parallel) return;
      else {
        this.#waiting.shift();
        void this.#run(job);
      }
    }
  }

  /** A missing native addon fails the job, not the member. */
  async #run(job: Job): Promise<void> {
    this.#running++;
    try {
      await job.work(this.#load());
    } catch (error) {
      this.#probe.log('error', 'failed to hash or verify a password', {
        error: (error as Error).message,
      });
      job.refuse('broken');
    }
    this.#running--;
    this.#next();
  }

  #cache(hash: string, digest: Buffer): void {
    if (this.#verified.size >= CACHE_ENTRIES_MAX) this.#verified.clear();
    this.#verified.set(hash, digest);
  }
}

function loadBcrypt(): Bcrypt {
  return require('bcrypt') as Bcrypt;
}

function later(task: () => void): () => void {
  const timer = setImmediate(task);
  return () => clearImmediate(timer);
}
