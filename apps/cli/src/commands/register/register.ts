/**
 * `register`: keeps a key while a service is healthy.
 *
 * Invariants: this process outlives its command. An outage of the cluster neither stops the command nor
 * delays a signal by more than `DELETE_WAIT_MS`.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { parseDurationMs, stopSignals } from '@conclave/process';
import type { Client, Registration } from '@conclave/sdk';
import { hasCode, isRefused } from '../../shared/connection/endpoints.js';
import { type Flags, inSeconds } from '../../shared/flags/parse-flags.js';
import { ExitError, UsageError, failureText } from '../../shared/subcommand/errors.js';
import { nativeCommand } from '../../shared/subcommand/native-command.js';
import type { Output } from '../../shared/terminal/output.js';
import { REGISTER } from './flags.js';
import { type HealthCheck, httpCheck, tcpCheck } from './health-check.js';
import { SupervisedCommand } from './supervised-command.js';

const DURATION_MS_MAX = 24 * 3_600_000;
/** SIGINT and SIGTERM are forwarded when the key is deleted, or after this time. */
const DELETE_WAIT_MS = 1_500;

interface Service {
  readonly key: string;
  readonly value: string;
  readonly command: readonly string[];
  readonly ttl: number;
  readonly checks: readonly HealthCheck[];
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly failureThreshold: number;
}

export const registerCommand = nativeCommand(
  REGISTER,
  async ({ args, flags, endpoints, err }) => {
    const service = readService(flags, args);
    const client = await endpoints.client();
    const register = (signal: AbortSignal) => keepRegistered(client, service, err, signal);
    if (service.command.length > 0) return registerWhileRunning(service, register);
    const stop = new AbortController();
    const interrupt = (): void => stop.abort();
    for (const signal of stopSignals()) process.on(signal, interrupt);
    await register(stop.signal).finally(() => {
      for (const signal of stopSignals()) process.off(signal, interrupt);
    });
  },
  { formats: ['simple'] },
);

async function registerWhileRunning(
  service: Service,
  register: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const stop = new AbortController();
  let forwardPending = (): void => {};
  const interrupt = (signal: NodeJS.Signals): void => {
    if (stop.signal.aborted) return command.send(signal);
    const timer = setTimeout(() => forwardPending(), DELETE_WAIT_MS);
    forwardPending = () => {
      forwardPending = () => {};
      clearTimeout(timer);
      command.send(signal);
    };
    stop.abort();
  };
  process.on('SIGINT', interrupt).on('SIGTERM', interrupt);
  const command = new SupervisedCommand(service.command);
  void command.exited.finally(() => stop.abort()).catch(() => {});
  try {
    // The key stays deleted afterward, because a service that is draining still passes its checks.
    await register(stop.signal);
    forwardPending();
  } catch (error) {
    interrupt('SIGTERM');
    forwardPending();
    throw error;
  } finally {
    await command.close();
    process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
  }
  const { failure, exitCode } = await command.exited;
  if (failure !== null) throw new ExitError(failure, exitCode);
}

function readService(flags: Flags, args: readonly string[]): Service {
  const [key = '', value, ...command] = flags.words;
  if (key === '' || value === undefined) throw new UsageError('register requires KEY and VALUE');
  // In `register KEY -- COMMAND`, the command would become the value.
  if (args.includes('--') && args.length - args.indexOf('--') === flags.words.length) {
    throw new UsageError(
      'register requires VALUE before --; if VALUE starts with -, put -- before KEY',
    );
  }
  const ttl = inSeconds(flags.text('ttl'));
  if (!/^[1-9]\d{0,8}$/.test(ttl)) {
    throw new UsageError(`--ttl must be a positive number of seconds, or a duration, got "${ttl}"`);
  }
  const threshold = flags.text('failure-threshold');
  if (!/^[1-9]\d{0,8}$/.test(threshold)) {
    throw new UsageError(`--failure-threshold must be a positive integer, got "${threshold}"`);
  }
  const durationMs = (name: 'interval' | 'check-timeout'): number => {
    const ms = parseDurationMs(flags.text(name)) ?? 0;
    if (ms >= 1 && ms <= DURATION_MS_MAX) return Math.round(ms);
    throw new UsageError(`--${name} must be a duration from 1ms to 24h, got "${flags.text(name)}"`);
  };
  // An empty value, as from an unset variable, must not turn the check off.
  const checks = [
    ...(flags.given('http') !== undefined ? [httpCheck(flags.text('http'))] : []),
    ...(flags.given('tcp') !== undefined ? [tcpCheck(flags.text('tcp'))] : []),
  ];
  const [intervalMs, timeoutMs] = [durationMs('interval'), durationMs('check-timeout')];
  const failureThreshold = Number(threshold);
  return { key, value, command, ttl: Number(ttl), checks, intervalMs, timeoutMs, failureThreshold };
}

/** Resolves when `signal` has aborted and the key is deleted. Rejects if the first write is refused. */
async function keepRegistered(
  client: Client,
  service: Service,
  err: Output,
  signal: AbortSignal,
): Promise<void> {
  const { key, value, ttl } = service;
  let lastReport = '';
  const report = (text: string): void => {
    if (text !== lastReport) err.print(`${key}: ${text}`);
    lastReport = text;
  };
  const onError = (error: unknown): void => {
    // The SDK reports each takeover only once.
    if (hasCode(error, 'taken')) lastReport = '';
    report(hasCode(error, 'taken') ? error.message : `cannot register: ${failureText(error)}`);
  };
  let registration: Registration | null = null;
  let wasRegistered = false;
  let failures = 0;
  while (!signal.aborted) {
    const failure = await runChecks(service, signal);
    failures = failure === null ? 0 : failures + 1;
    try {
      signal.throwIfAborted();
      if (failure !== null && (registration === null || failures >= service.failureThreshold)) {
        await registration?.unregister();
        registration = null;
        report(`not registered: the health check failed: ${failure}`);
      } else if (registration === null) {
        registration = await client.register(key, value, { ttl, signal, onError });
        wasRegistered = true;
        report('registered');
      }
      await pause(service.intervalMs, undefined, { signal });
    } catch (error) {
      if (signal.aborted) break;
      if (!wasRegistered && isRefused(error)) throw error;
      onError(error);
      await pause(service.intervalMs, undefined, { signal }).catch(() => {});
    }
  }
  if (registration === null) return;
  await registration.unregister();
  report('unregistered');
}

/** Returns the reason for the first failure, or null if all checks pass. */
async function runChecks(
  { checks, timeoutMs }: Service,
  stop: AbortSignal,
): Promise<string | null> {
  const limit = new AbortController();
  const abort = (): void => limit.abort();
  const timer = setTimeout(abort, timeoutMs);
  stop.addEventListener('abort', abort);
  try {
    for (const check of checks) await check(limit.signal);
    return null;
  } catch (error) {
    if (limit.signal.aborted) return `no response within ${timeoutMs} ms`;
    // The error for a name with several addresses has no message.
    return failureText(error instanceof AggregateError ? error.errors[0] : error);
  } finally {
    clearTimeout(timer);
    stop.removeEventListener('abort', abort);
  }
}
