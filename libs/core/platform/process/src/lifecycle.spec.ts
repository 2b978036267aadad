import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Telemetry } from '@conclave/telemetry';
import { NO_PROBE, type Probe } from '@conclave/base';
import { linuxOnly } from '@conclave/testkit/prerequisites';
import type { ConfigResult } from './config/config-result.js';
import { type ProcessLifecycle, type ProcessPort, runProgram } from './lifecycle.js';
import { notifyReady, notifyStatus, statusProbe } from './service-manager.js';
import { DatagramSocket } from './testing/datagram-socket.js';

/** Records the actions of a process in order. `signal` emits an event. */
class FakeProcess implements ProcessPort {
  readonly argv = ['node', 'main.js', '--flag'];
  readonly env: Record<string, string> = {};
  readonly pid: number;
  readonly done: string[] = [];
  exitCode: number | string | null | undefined = 0;
  isThreadPoolBusy = false;
  readonly #listeners = new Map<string, (what: never) => void>();

  constructor(pid = 77) {
    this.pid = pid;
  }

  on(event: string, listener: (what: never) => void): void {
    this.#listeners.set(event, listener);
  }

  listenerCount(event: string): number {
    return this.#listeners.has(event) ? 1 : 0;
  }

  removeAllListeners(event: string): void {
    this.#listeners.delete(event);
    this.done.push(`removed listeners of ${event}`);
  }

  kill(pid: number, signal: string): void {
    this.done.push(`kill ${pid} ${signal}`);
  }

  exit(code: number): void {
    this.done.push(`exit ${code}`);
  }

  signal(event: string, what: unknown = event): void {
    this.#listeners.get(event)?.(what as never);
  }

  /** Resolves when the process has exited. */
  async exited(): Promise<void> {
    const isOver = (): boolean => this.done.some((line) => /^(kill|exit)/.test(line));
    for (let iterations = 0; iterations < 1_000 && !isOver(); iterations++) await nextIteration();
    expect(isOver()).toBe(true);
  }
}

const nextIteration = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

const RUN: ConfigResult<string> = { type: 'run', config: 'c', warnings: ['a warning'] };

/** Runs a program on `port`, and records its log lines among the actions. */
function program(
  port: FakeProcess,
  start: (lifecycle: ProcessLifecycle) => Promise<void>,
  loaded: ConfigResult<string> = RUN,
): void {
  runProgram<string>(
    {
      load: () => loaded,
      show: (what) => what,
      stopMsMax: () => 4_500,
      logFormat: () => 'json',
      telemetry: () =>
        new Telemetry({
          strict: true,
          log: {
            level: 'info',
            format: 'json',
            outputs: ['stderr'],
            open: () => ({
              write(bytes, done) {
                if (port.isThreadPoolBusy) return;
                note(port, bytes);
                setImmediate(() => done(null, bytes.length));
              },
              writeSync(bytes) {
                note(port, bytes);
                return bytes.length;
              },
              close() {},
            }),
          },
        }),
      start: (_config, lifecycle) => start(lifecycle),
    },
    port,
  );
}

function note(port: FakeProcess, bytes: Uint8Array): void {
  for (const line of new TextDecoder().decode(bytes).trim().split('\n')) {
    const { msg, code } = JSON.parse(line) as { msg: string; code?: string };
    port.done.push(code === undefined ? msg : `${msg} (${code})`);
  }
}

/** Registers two shutdown handlers. */
function twoParts(port: FakeProcess): (lifecycle: ProcessLifecycle) => Promise<void> {
  return (lifecycle) => {
    for (const part of ['first', 'second']) {
      lifecycle.onShutdown(async () => {
        await nextIteration();
        port.done.push(`${part} stopped`);
      });
    }
    return Promise.resolve();
  };
}

test('a fatal error is logged even if the thread pool is busy', async () => {
  const port = new FakeProcess();
  port.isThreadPoolBusy = true;
  program(port, () => Promise.reject(new Error('damaged')), { ...RUN, warnings: [] });
  await port.exited();
  expect(port.done).toEqual(['cannot start: damaged', 'exit 1']);
});

test('a signal runs the shutdown handlers in reverse order and is then raised again', async () => {
  const port = new FakeProcess();
  program(port, twoParts(port));
  await nextIteration();
  port.signal('SIGTERM');
  port.signal('SIGTERM');
  port.signal('SIGINT');
  await port.exited();
  expect(port.done).toEqual([
    'a warning',
    'received signal; shutting down',
    'second stopped',
    'first stopped',
    'removed listeners of SIGTERM',
    'kill 77 SIGTERM',
  ]);
});

linuxOnly(test)('notifies the service manager only once the program is serving', async () => {
  const port = new FakeProcess();
  port.env['NOTIFY_SOCKET'] = `@conclave-life-${process.pid}`;
  const manager = new DatagramSocket(port.env['NOTIFY_SOCKET']);
  let serve: () => void = () => undefined;
  program(port, () => new Promise((resolve) => (serve = resolve)));
  await nextIteration();
  expect(manager.receive()).toBeNull();
  serve();
  await nextIteration();
  expect(manager.receive()).toBe('READY=1');
  manager.close();
});

test('PID 1 exits with code 0, because an unhandled signal would not terminate it', async () => {
  const port = new FakeProcess(1);
  program(port, twoParts(port));
  port.signal('SIGINT');
  await port.exited();
  expect(port.done.at(-1)).toBe('exit 0');
});

test('a start-up failure is logged with its code and exits with 1', async () => {
  const port = new FakeProcess();
  program(port, () => Promise.reject(Object.assign(new Error('disk is full'), { code: 'full' })));
  await port.exited();
  expect(port.done).toEqual(['a warning', 'cannot start: disk is full (full)', 'exit 1']);
});

test('an uncaught exception during shutdown is logged once and exits with 1', async () => {
  const port = new FakeProcess();
  let end: () => void = () => undefined;
  program(port, (lifecycle) => {
    lifecycle.onShutdown(() => new Promise((resolve) => (end = resolve)));
    return Promise.resolve();
  });
  await nextIteration();
  port.signal('SIGTERM');
  port.signal('uncaughtException', new Error('a bug'));
  port.signal('uncaughtException', new Error('another'));
  const errors = port.done.filter((line) => line.startsWith('internal error'));
  expect([errors, port.done.at(-1)]).toEqual([['internal error: a bug'], 'exit 1']);
  end();
});

test('a scheduled exit ignores signals and further exit requests', async () => {
  jest.useFakeTimers({ doNotFake: ['setImmediate'] });
  try {
    const port = new FakeProcess();
    const results: boolean[] = [];
    program(port, (lifecycle) => {
      results.push(lifecycle.scheduleExit(0, 1_000), lifecycle.scheduleExit(3, 10));
      return Promise.resolve();
    });
    await nextIteration();
    port.signal('SIGTERM');
    jest.advanceTimersByTime(999);
    expect(port.done).toEqual(['a warning']);
    jest.advanceTimersByTime(1);
    expect([port.done.at(-1), results]).toEqual(['exit 0', [true, false]]);
  } finally {
    jest.useRealTimers();
  }
});

test('a shutdown that times out is logged and exits with 1', async () => {
  jest.useFakeTimers({ doNotFake: ['setImmediate'] });
  try {
    const port = new FakeProcess();
    program(port, (lifecycle) => {
      lifecycle.onShutdown(() => new Promise(() => undefined));
      return Promise.resolve();
    });
    await nextIteration();
    port.signal('SIGTERM');
    jest.advanceTimersByTime(4_499);
    expect(port.done.at(-1)).not.toBe('exit 1');
    jest.advanceTimersByTime(1);
    const text = 'graceful shutdown timed out after 4500 ms; exiting';
    expect(port.done.slice(-2)).toEqual([text, 'exit 1']);
  } finally {
    jest.useRealTimers();
  }
});

test('a configuration error sets the exit code and starts nothing', () => {
  const port = new FakeProcess();
  program(port, () => Promise.reject(new Error('never')), {
    type: 'error',
    text: 'expected configuration error',
    exitCode: 2,
  });
  expect([port.exitCode, port.done]).toEqual([2, []]);
});

test.each([
  ['an invalid variable', '', {}, 1],
  ['an invalid variable under systemd', '/nonexistent', {}, 2],
  ['a missing file under systemd', '/nonexistent', { isTransient: true }, 1],
] as const)('the exit code for %s', (_name, socket, fields, expected) => {
  const port = new FakeProcess();
  port.env['NOTIFY_SOCKET'] = socket;
  const error = { type: 'error', text: 'expected configuration error', exitCode: 1 } as const;
  program(port, () => Promise.reject(new Error('never')), { ...error, ...fields });
  expect(port.exitCode).toBe(expected);
});

const folder = mkdtempSync(join(tmpdir(), 'conclave-notify-'));

function probe(): { readonly probe: Probe; readonly lines: string[] } {
  const lines: string[] = [];
  const log: Probe['log'] = (level, message, fields) => {
    lines.push(`${level} ${message} ${JSON.stringify(fields ?? {})}`);
  };
  return { probe: { ...NO_PROBE, log }, lines };
}

linuxOnly(test).each([join(folder, 'notify'), `@conclave-notify-${process.pid}`])(
  'sends READY=1 to the socket %s',
  (path) => {
    const socket = new DatagramSocket(path);
    const { probe: to, lines } = probe();
    notifyReady({ NOTIFY_SOCKET: path }, to);
    expect(socket.receive()).toBe('READY=1');
    expect(socket.receive()).toBeNull();
    expect(lines).toEqual(['info successfully notified init daemon {}']);
    socket.close();
  },
);

linuxOnly(test)('the status is one line of limited length', () => {
  const env = { NOTIFY_SOCKET: `@conclave-status-${process.pid}` };
  const socket = new DatagramSocket(env.NOTIFY_SOCKET);
  const { probe: to, lines } = probe();
  statusProbe(to, env).log('info', 'waiting', { reason: 'a\nREADY=1' });
  expect([socket.receive(), lines.length]).toEqual(['STATUS=waiting; reason: a READY=1', 1]);
  notifyStatus('x'.repeat(5_000), env);
  expect(socket.receive()).toMatch(/^STATUS=x{999}…$/);
  socket.close();
});

test('does nothing without NOTIFY_SOCKET', () => {
  const { probe: to, lines } = probe();
  notifyReady({}, to);
  notifyReady({ NOTIFY_SOCKET: '' }, to);
  expect(lines).toEqual([]);
});

test.each([join(folder, 'none'), 'vsock:2:1234', `/${'x'.repeat(200)}`])(
  'logs one error if the socket %s cannot be used',
  (path) => {
    const { probe: to, lines } = probe();
    notifyReady({ NOTIFY_SOCKET: path }, to);
    expect(lines).toEqual([expect.stringContaining('failed to notify systemd for readiness')]);
    expect(lines[0]).toContain(path);
  },
);
