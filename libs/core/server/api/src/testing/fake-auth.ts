/** Instant password hashing, deterministic random bytes and a settable clock. */
import type { PasswordError, Passwords, Scheduler } from '@conclave/base';
import type { AuthPorts } from '../options.js';

export class FakeAuth implements AuthPorts {
  readonly passwords: Passwords;
  jwt: AuthPorts['jwt'] = null;
  nowMs = 1_000_000;
  /** If set, hashing and verification fail with this reason. */
  refusal: PasswordError | null = null;
  #byte = 0;

  constructor(tasks: Scheduler) {
    this.passwords = {
      hash: (password, done) => {
        tasks.yieldTo(() => done(this.refusal, `hash of ${password}`));
        return () => undefined;
      },
      verify: (password, hash, done) => {
        tasks.yieldTo(() => done(this.refusal, hash === `hash of ${password}`));
        return () => undefined;
      },
    };
  }

  randomBytes(length: number): Uint8Array {
    return Uint8Array.from({ length }, () => (this.#byte = (this.#byte + 37) & 0xff));
  }

  wallMs(): number {
    return this.nowMs;
  }
}
