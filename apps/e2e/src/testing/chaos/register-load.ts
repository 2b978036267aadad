/** Clients that share a few keys over different protocols, and record a history for Porcupine. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Random } from '@conclave/base';
import type { Operation } from './porcupine.js';
import type { RegisterPath } from './register-paths.js';

const KEYS = 2;
const PAUSE_MS_MIN = 20;
/** A key is replaced at either limit, because the check is exponential in the unknown outcomes. */
const KEY_OPERATIONS_MAX = 200;
const KEY_UNKNOWNS_MAX = 4;
/** The clients stop at this size, which takes about an hour. */
const HISTORY_MAX = 1_000_000;

interface Register {
  readonly key: string;
  operations: number;
  unknowns: number;
}

const nowUs = (): number => Math.round(performance.now() * 1_000);
const protocolOf = ({ name }: RegisterPath): string => name.replace(/ .*/, '');

export class RegisterLoad {
  readonly history: Operation[] = [];
  /** The protocols without a successful swap, which a short run can have by chance. */
  readonly untested: Set<string>;
  readonly #registers: Register[] = [];
  readonly #newValue: () => string;
  readonly #loops: Promise<void>[];
  #keyCount = 0;
  #isRunning = true;

  /** Starts one client for each path. `newValue` never returns the same value twice. */
  constructor(paths: RegisterPath[], random: Random, pauseMs: number, newValue: () => string) {
    this.#newValue = newValue;
    this.untested = new Set(paths.map(protocolOf));
    const restMs = Math.max(pauseMs, PAUSE_MS_MIN);
    this.#loops = paths.map((path) => this.#run(path, random.fork(), restMs));
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#loops);
  }

  async #run(path: RegisterPath, random: Random, pauseMs: number): Promise<void> {
    while (this.#isRunning && this.history.length < HISTORY_MAX) {
      const register = this.#register(random.below(KEYS));
      const dice = random.below(4);
      if (dice === 0) await this.#write(path, register);
      else {
        const found = await this.#read(path, register);
        if (dice === 1 && found !== null) await this.#write(path, register, found);
      }
      await pause(pauseMs);
    }
    path.close();
  }

  #register(slot: number): Register {
    let one = this.#registers[slot];
    if (!one || one.operations >= KEY_OPERATIONS_MAX || one.unknowns >= KEY_UNKNOWNS_MAX) {
      one = { key: `register/${this.#keyCount++}`, operations: 0, unknowns: 0 };
      this.#registers[slot] = one;
    }
    one.operations++;
    return one;
  }

  /** A failed read has no effect, so it is not recorded. */
  async #read(path: RegisterPath, { key }: Register) {
    const startUs = nowUs();
    const found = await path.get(key).catch(() => null);
    if (found === null) return null;
    const call = { key, path: path.name, startUs, endUs: nowUs() };
    this.history.push({ ...call, type: 'get', value: found.value, outcome: 'ok' });
    return found;
  }

  async #write(
    path: RegisterPath,
    register: Register,
    before?: { value: string; revision: number },
  ): Promise<void> {
    const { key } = register;
    const value = this.#newValue();
    const startUs = nowUs();
    const outcome = await path.put(key, value, before?.revision).then(
      (isApplied) => (isApplied ? 'ok' : 'rejected'),
      () => 'unknown' as const,
    );
    if (outcome === 'unknown') register.unknowns++;
    if (before && outcome === 'ok') this.untested.delete(protocolOf(path));
    const call = { key, path: path.name, value, outcome, startUs, endUs: nowUs() } as const;
    this.history.push(
      before ? { ...call, type: 'swap', expected: before.value } : { ...call, type: 'put' },
    );
  }
}
