/**
 * The lifecycle of a server process: configuration, telemetry, start-up, signals and exit.
 *
 * On a signal, the shutdown handlers run in reverse order. The process then raises the signal again
 * without a handler, so that its parent sees the cause. PID 1 is not terminated that way, and exits
 * with code 0 instead. A fatal error or a shutdown timeout exits with code 1, even during shutdown.
 *
 * Invariant: the process exits once. Later signals and exit requests are ignored.
 */
import { writeSync } from 'node:fs';
import { type LogFormat, Logger, type Telemetry } from '@conclave/telemetry';
import { timerMs, type LogLevel } from '@conclave/base';
import { exitImmediately } from './c-library.js';
import type { ConfigError, ConfigResult, ShowRequest } from './config/config-result.js';
import { notifyReady, notifyStatus } from './service-manager.js';

/** If this is set, a server validates its settings, prints the warnings and exits. */
export const CHECK_SETTINGS_VARIABLE = 'STACK_CHECK_SETTINGS';

/** The parts that differ between programs. */
export interface Program<Config> {
  load(args: readonly string[], env: NodeJS.ProcessEnv): ConfigResult<Config>;
  /** Returns the text of `--version`, `--help` or `--help-all`. */
  show(what: ShowRequest['what']): string;
  logFormat(config: Config): LogFormat;
  /** Throws if a log output cannot be opened. */
  telemetry(config: Config): Telemetry;
  /** Resolves when the program is serving. The service manager is then notified. */
  start(config: Config, lifecycle: ProcessLifecycle): Promise<void>;
  /** If shutdown takes longer, the process exits with code 1. */
  stopMsMax(config: Config): number;
}

/** Lets a running program control its process. */
export interface ProcessLifecycle {
  readonly telemetry: Telemetry;
  /** Registers a shutdown handler. Handlers run in reverse order of registration. */
  onShutdown(stop: () => Promise<void>): void;
  /** Logs the message and exits with code 1. */
  fatal(message: string, cause?: unknown): void;
  /** Exits with `code` after `ms`. Returns false if the process is already exiting. */
  scheduleExit(code: number, ms: number): boolean;
}

/** The part of `process` that is used here. Tests pass a fake. */
export interface ProcessPort {
  readonly pid: number;
  readonly argv: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  exitCode: number | string | null | undefined;
  on(event: 'SIGINT' | 'SIGTERM', listener: (signal: NodeJS.Signals) => void): unknown;
  on(event: 'uncaughtException', listener: (error: Error) => void): unknown;
  on(event: 'warning', listener: (warning: NodeJS.ErrnoException) => void): unknown;
  listenerCount(event: string): number;
  removeAllListeners(event: string): unknown;
  kill(pid: number, signal: string): unknown;
  exit(code: number): unknown;
}

const SYSTEM_PROCESS: ProcessPort = {
  pid: process.pid,
  argv: process.argv,
  env: process.env,
  set exitCode(code: number) {
    process.exitCode = code;
  },
  on: process.on.bind(process),
  listenerCount: process.listenerCount.bind(process),
  removeAllListeners: process.removeAllListeners.bind(process),
  kill: process.kill.bind(process),
  exit: exitImmediately,
};

/** How long shutdown waits for a slow reader of the log. */
const FLUSH_MS = 250;

/** Ignores write errors, because the reader of a pipe may have exited. */
function print(fd: 1 | 2, text: string): void {
  try {
    writeSync(fd, `${text}\n`);
  } catch {
    // The pipe is closed.
  }
}

/** Reports an error that occurs before the configured log outputs are open. */
function printStartupError(text: string, format: LogFormat | undefined): void {
  if (format !== 'json') return print(2, text);
  earlyLogger('fatal', format).log('fatal', text);
}

/** Writes to stderr synchronously, for the time before the configured log outputs are open. */
export function earlyLogger(level: LogLevel, format: LogFormat): Logger {
  const logger = new Logger({ level, format, outputs: ['stderr'] });
  logger.prepareExit();
  return logger;
}

/**
 * etcd's code 1 also stands for failures that a restart can repair. A service manager gets code 2 for every
 * invalid setting, so that its unit can prevent a restart.
 */
function exitCodeOf({ exitCode, isTransient }: ConfigError, env: NodeJS.ProcessEnv): number {
  return env['NOTIFY_SOCKET'] && isTransient !== true ? 2 : exitCode;
}

export function runProgram<Config>(program: Program<Config>, port = SYSTEM_PROCESS): void {
  const loaded = program.load(port.argv.slice(2), port.env);
  switch (loaded.type) {
    case 'error':
      printStartupError(loaded.text, loaded.logFormat);
      notifyStatus(loaded.text, port.env);
      port.exitCode = exitCodeOf(loaded, port.env);
      return;
    case 'show':
      print(1, program.show(loaded.what));
      return;
    case 'run':
      if (port.env[CHECK_SETTINGS_VARIABLE]) print(1, loaded.warnings.join('\n'));
      else void run(program, loaded.config, loaded.warnings, port);
  }
}

async function run<Config>(
  program: Program<Config>,
  config: Config,
  warnings: readonly string[],
  port: ProcessPort,
): Promise<void> {
  let telemetry: Telemetry;
  try {
    telemetry = program.telemetry(config);
  } catch (error) {
    printStartupError((error as Error).message, program.logFormat(config));
    port.exit(1);
    return;
  }
  const lifecycle = new RunningProcess(telemetry, timerMs(program.stopMsMax(config)), port);
  for (const warning of warnings) telemetry.log('warn', warning);
  try {
    await program.start(config, lifecycle);
    notifyReady(port.env, telemetry);
  } catch (error) {
    lifecycle.failStartup(error as Error & { readonly code?: unknown });
  }
}

class RunningProcess implements ProcessLifecycle {
  readonly telemetry: Telemetry;
  readonly #stopMsMax: number;
  readonly #port: ProcessPort;
  readonly #shutdownHandlers: (() => Promise<void>)[] = [];
  /** Further signals are ignored. */
  #isExiting = false;
  #hasFailed = false;

  constructor(telemetry: Telemetry, stopMsMax: number, port: ProcessPort) {
    this.telemetry = telemetry;
    this.#stopMsMax = stopMsMax;
    this.#port = port;
    port.on('uncaughtException', (error) => {
      this.fatal(`internal error: ${error.message}`, error);
    });
    // Node's own listener prints plain text to stderr. It is absent under --no-warnings.
    if (port.listenerCount('warning') > 0) {
      port.removeAllListeners('warning');
      port.on('warning', ({ name, message, code }) => {
        telemetry.log('warn', `Node.js ${name}: ${message}`, code === undefined ? {} : { code });
      });
    }
    port.on('SIGINT', (signal) => void this.#stop(signal));
    port.on('SIGTERM', (signal) => void this.#stop(signal));
  }

  onShutdown(stop: () => Promise<void>): void {
    this.#shutdownHandlers.push(stop);
  }

  fatal(message: string, cause?: unknown): void {
    const stack = cause instanceof Error && cause.stack ? { stack: cause.stack } : {};
    this.#fail(message, stack);
  }

  failStartup(error: Error & { readonly code?: unknown }): void {
    const code = typeof error.code === 'string' ? { code: error.code } : {};
    this.#fail(`cannot start: ${error.message}`, code);
  }

  #fail(message: string, fields: Record<string, string>): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    this.#isExiting = true;
    this.telemetry.logger.prepareExit();
    this.telemetry.log('fatal', message, fields);
    notifyStatus(message, this.#port.env);
    this.#exit(1);
  }

  scheduleExit(code: number, ms: number): boolean {
    if (this.#isExiting) return false;
    this.#isExiting = true;
    setTimeout(() => this.#exit(code), ms);
    return true;
  }

  #exit(code: number): void {
    this.telemetry.logger.prepareExit();
    this.#port.exit(code);
  }

  async #stop(signal: NodeJS.Signals): Promise<void> {
    if (this.#isExiting) return;
    this.#isExiting = true;
    this.telemetry.log('info', 'received signal; shutting down', { signal });
    const late = setTimeout(() => {
      const text = `graceful shutdown timed out after ${this.#stopMsMax} ms; exiting`;
      this.telemetry.logger.prepareExit();
      this.telemetry.log('error', text);
      this.#exit(1);
    }, this.#stopMsMax);
    late.unref();
    for (const stop of this.#shutdownHandlers.reverse()) await stop();
    notifyStatus('', this.#port.env);
    await this.#flushed();
    clearTimeout(late);
    const port = this.#port;
    if (port.pid === 1) {
      port.exit(0);
      return;
    }
    port.removeAllListeners(signal);
    port.kill(port.pid, signal);
  }

  /** Closes telemetry. If the log's reader is stalled, it writes what it can after `FLUSH_MS`. */
  #flushed(): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => {
        this.telemetry.logger.prepareExit();
        resolve();
      }, FLUSH_MS);
      this.telemetry.close(() => {
        clearTimeout(timer);
        resolve();
      });
    });
  }
}
