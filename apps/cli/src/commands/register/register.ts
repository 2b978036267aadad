/**
 * `register`: keeps a key while a service is healthy.
 *
 * Invariants: the key is deleted before a signal is forwarded to the command, and an outage of the cluster
 * does not stop the command.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { parseDurationMs, stopSignals } from '@conclave/process';
import type { Client, Registration } from '@conclave/sdk';
import { hasCode, isRefused } from '../../shared/connection/endpoints.js';
import { type Flags, inSeconds } from '../../shared/flags/parse-flags.js';
import { ExitError, UsageError, failureText } from '../../shared/subcommand/errors.js';
import { nativeCommand } from '../../shared/subcommand/native-command.js';
import { runCommand } from '../../shared/terminal/child-process.js';
import type { Output } from '../../shared/terminal/output.js';
import { REGISTER } from './flags.js';
import { type HealthCheck, httpCheck, tcpCheck } from './health-check.js';

const DURATION_MS_MAX = 24 * 3_600_000;

interface Service {
  readonly key: string;
  readonly value: string;
  readonly command: readonly string[];
  readonly ttl: number;
  readonly checks: readonly HealthCheck[];
  readonly intervalMs: number;
  readonly timeoutMs: number;
}

export const registerCommand = nativeCommand(
  REGISTER,
  async ({ args, flags, endpoints, err }) => {
    const service = readService(flags, args);
    const client = await endpoints.client();
    const stop = new AbortController();
    let forward = (_signal: NodeJS.Signals): void => {};
    const exited =
      service.command.length === 0
        ? null
        : runCommand(service.command, {}, (child) => {
            forward = (signal) => void child.kill(signal);
          }).finally(() => stop.abort());
    const interrupt = (signal: NodeJS.Signals): void =>
      stop.signal.aborted ? forward(signal) : stop.abort(signal);
    for (const signal of stopSignals()) process.on(signal, interrupt);
    try {
      await keepRegistered(client, service, err, stop.signal);
    } finally {
      stop.abort();
      const reason: unknown = stop.signal.reason;
      forward(stopSignals().find((signal) => signal === reason) ?? 'SIGTERM');
      await exited;
      for (const signal of stopSignals()) process.off(signal, interrupt);
    }
    const result = await exited;
    if (result?.failure != null) throw new ExitError(result.failure, result.exitCode);
  },
  { formats: ['simple'] },
);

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
  return { key, value, command, ttl: Number(ttl), checks, intervalMs, timeoutMs };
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
  while (!signal.aborted) {
    const failure = await runChecks(service, signal);
    try {
      signal.throwIfAborted();
      if (failure !== null) {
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
