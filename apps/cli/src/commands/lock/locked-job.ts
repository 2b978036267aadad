/**
 * Runs the command of `lock`.
 *
 * Invariant: no process of the job runs once the lock can pass to another client. The lock is released only
 * after the last one has exited, and they are killed before a lease that is not renewed can expire.
 */
import { constants } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { decodeUtf8 } from '@conclave/base';
import { hasControllingTerminal, stopSignals } from '@conclave/process';
import { EXIT_ERROR, ExitError, failureText } from '../../shared/subcommand/errors.js';
import { type ChildResult, runCommand } from '../../shared/terminal/child-process.js';
import type { Output } from '../../shared/terminal/output.js';
import { readProcess } from '../../shared/terminal/process-tree.js';
import { Guard, PROCESS_POLL_MS, systemMs } from './guard.js';
import type { HeldLock } from './hold-lock.js';
import { type JobIdentity, JobProcesses } from './job-processes.js';

/**
 * The shares of the TTL that must remain for a job to start, and below which it receives SIGTERM and SIGKILL.
 * A renewal is due at 2/3, and moves from a frozen endpoint to the next one at 1/3 or earlier.
 */
const START_SHARE = 1 / 2;
const TERMINATE_SHARE = 1 / 5;
const KILL_SHARE = 1 / 20;
/** The time between SIGTERM and SIGKILL if the lock is already gone. */
const LOST_GRACE_MS = 1_000;
const IDLE_POLL_MS = 200;
const NOTICE_AFTER_MS = 1_000;
const KEYBOARD_SIGNALS: readonly NodeJS.Signals[] = ['SIGINT', 'SIGQUIT'];

export class LockedJob {
  readonly #held: HeldLock;
  readonly #ttlMs: number;
  readonly #err: Output;
  #job: JobIdentity;
  #processes: JobProcesses | null = null;
  /** The lease cannot expire before this time. */
  #expiryMs = 0;
  #killAtMs = Infinity;
  #loss: string | null = null;
  /** The first signal that was forwarded to the job. */
  #stoppedBy: NodeJS.Signals | null = null;
  #wasInterrupted = false;
  #wasTerminated = false;
  #exit: (ChildResult & { readonly atMs: number }) | null = null;
  #wake: () => void = () => {};

  constructor(held: HeldLock, ttlSeconds: number, err: Output) {
    this.#held = held;
    this.#ttlMs = ttlSeconds * 1_000;
    this.#err = err;
    const session = readProcess(process.pid)?.session ?? 0;
    this.#job = {
      pid: null,
      sharedSession: hasControllingTerminal() ? session : null,
      variable: `ETCD_LOCK_KEY=${decodeUtf8(held.key)}`,
    };
  }

  /** Resolves when all processes have exited. Rejects unless the command has succeeded undisturbed. */
  async run(command: readonly string[]): Promise<void> {
    const { lock, interrupt } = this.#held;
    // After an outage, the lock can arrive before the next renewal does.
    while (this.#remainingMs() < this.#ttlMs * START_SHARE) {
      lock.signal.throwIfAborted();
      interrupt.throwIfAborted();
      await pause(PROCESS_POLL_MS);
    }
    interrupt.throwIfAborted();
    const guard = new Guard();
    const signals = [...stopSignals(), 'SIGQUIT'];
    for (const signal of signals) process.on(signal, this.#signaled);
    lock.signal.addEventListener('abort', () => this.#wake());
    this.#start(command, guard);
    const { exitCode, failure } = await this.#supervise(guard);
    guard.dismiss();
    for (const signal of signals) process.off(signal, this.#signaled);
    if (this.#loss !== null) throw new ExitError(`${this.#loss}; stopped the command`, EXIT_ERROR);
    if (failure !== null) throw new ExitError(failure, exitCode);
    const signal = this.#stoppedBy;
    if (signal !== null)
      throw new ExitError(`stopped by ${signal}`, 128 + constants.signals[signal]);
  }

  #start(command: readonly string[], guard: Guard): void {
    const { lock, key } = this.#held;
    const token = String(lock.token);
    const environment = {
      ETCD_LOCK_KEY: decodeUtf8(key),
      ETCD_LOCK_REV: token,
      CONCLAVE_LOCK_TOKEN: token,
    };
    this.#instruct(guard);
    const exited = runCommand(command, environment, {
      detached: this.#job.sharedSession === null,
      onSpawn: ({ pid }) => {
        if (pid === undefined) return;
        this.#job = { ...this.#job, pid };
        this.#instruct(guard);
        this.#processes = new JobProcesses(this.#job);
      },
    });
    void exited
      .catch((error: unknown) => ({ exitCode: EXIT_ERROR, failure: failureText(error) }))
      .then((result) => {
        this.#exit = { ...result, atMs: systemMs() };
        this.#wake();
      });
  }

  async #supervise(guard: Guard): Promise<ChildResult> {
    let hasNoticed = false;
    for (;;) {
      this.#checkLock();
      this.#instruct(guard);
      const exit = this.#exit;
      if (exit !== null && this.#processes?.isRunning !== true) return exit;
      if (exit !== null && this.#wasInterrupted) this.#terminate(this.#ttlMs);
      const isEnding = this.#killAtMs !== Infinity;
      if (exit !== null && !isEnding && !hasNoticed && systemMs() > exit.atMs + NOTICE_AFTER_MS) {
        this.#err.print('The command has exited; holding the lock until its other processes do');
        hasNoticed = true;
      }
      if (systemMs() >= this.#killAtMs) this.#processes?.send('SIGKILL');
      await new Promise<void>((resolve) => {
        const idleMs = Math.min(IDLE_POLL_MS, this.#ttlMs * KILL_SHARE);
        const timer = setTimeout(resolve, isEnding ? PROCESS_POLL_MS : idleMs);
        this.#wake = () => resolve(clearTimeout(timer));
      });
    }
  }

  /** Each reading is a lower bound, so keeping the best one makes a step of the wall clock harmless. */
  #remainingMs(): number {
    const { lock } = this.#held;
    const nowMs = systemMs();
    this.#expiryMs = Math.max(this.#expiryMs, nowMs + lock.remainingMs);
    return lock.signal.aborted ? 0 : this.#expiryMs - nowMs;
  }

  #instruct(guard: Guard): void {
    guard.order({ job: this.#job, killAtMs: this.#expiryMs - this.#ttlMs * KILL_SHARE });
  }

  #checkLock(): void {
    const { signal } = this.#held.lock;
    if (this.#remainingMs() > this.#ttlMs * TERMINATE_SHARE) return;
    const graceMs = this.#expiryMs - this.#ttlMs * KILL_SHARE - systemMs();
    this.#loss ??= signal.aborted ? failureText(signal.reason) : 'could not renew the lock in time';
    this.#terminate(signal.aborted ? Math.min(graceMs, LOST_GRACE_MS) : graceMs);
  }

  #terminate(graceMs: number): void {
    this.#killAtMs = Math.min(this.#killAtMs, systemMs() + graceMs);
    if (!this.#wasTerminated) this.#processes?.send('SIGTERM');
    this.#wasTerminated = true;
  }

  readonly #signaled = (signal: NodeJS.Signals): void => {
    this.#wasInterrupted = true;
    this.#wake();
    // The terminal has sent it to the job too, and an interactive program may continue after it.
    const isInForeground =
      readProcess(process.pid)?.isInForeground ?? this.#job.sharedSession !== null;
    if (KEYBOARD_SIGNALS.includes(signal) && isInForeground && this.#exit === null) return;
    this.#stoppedBy ??= signal;
    this.#wasTerminated ||= signal === 'SIGTERM';
    this.#killAtMs = Math.min(this.#killAtMs, systemMs() + this.#ttlMs);
    this.#processes?.send(signal);
  };
}
