/**
 * Bounds the duration of `doctor`. Its requests depend on each other, so their timeouts would add up
 * if several hosts are silent. Each request therefore gets at most half of the remaining time, which
 * leaves time to query the hosts that do respond.
 */
import type { Client, RequestOptions } from '@conclave/sdk';
import { MaintenanceService, type MethodDescriptor } from '@conclave/wire';
import type { ConnectionSettings } from '../../shared/connection/connection-settings.js';
import { Endpoints } from '../../shared/connection/endpoints.js';
import { LoginError } from '../../shared/subcommand/errors.js';

/** The rest of 15 seconds is for starting the process, and for the connection hints. */
const TOTAL_MS = 11_000;
const COMMAND_TIMEOUT_MS_DEFAULT = 5_000;
/** Enough for a TLS handshake and a request to a distant host. */
const SHARE_MS_MIN = 750;
const MEMBER_TIMEOUT_MS = 2_000;
const HASH_TIMEOUT_MS = 60_000;

/** A `--command-timeout` above the default extends all limits in proportion. */
function scaleOf(commandTimeoutMs: number): number {
  return Math.max(1, commandTimeoutMs / COMMAND_TIMEOUT_MS_DEFAULT);
}

export function scaledMs(ms: number, commandTimeoutMs: number): number {
  return Math.min(2 ** 30 - 1, Math.round(ms * scaleOf(commandTimeoutMs)));
}

/** Returns how long one member may take to hash its data. */
export function hashTimeoutMs(commandTimeoutMs: number): number {
  return scaledMs(HASH_TIMEOUT_MS, commandTimeoutMs);
}

/** Returns how long one member may take to respond. */
export function memberTimeoutMs(commandTimeoutMs: number): number {
  return scaledMs(MEMBER_TIMEOUT_MS, commandTimeoutMs);
}

export interface BoundedConnection extends ConnectionSettings {
  readonly deadline?: Deadline;
}

export class Deadline {
  /** The origins at which a request has timed out. They are not queried again. */
  readonly silent = new Set<string>();
  readonly #scale: number;
  #endMs: number;
  #isSuspended = false;

  constructor(commandTimeoutMs: number) {
    this.#scale = scaleOf(commandTimeoutMs);
    this.#endMs = performance.now() + this.#scale * TOTAL_MS;
  }

  /** At least 1, which is a valid timeout. */
  get leftMs(): number {
    if (this.#isSuspended) return Number.POSITIVE_INFINITY;
    return Math.max(1, Math.floor(this.#endMs - performance.now()));
  }

  /** Returns the timeout for a request that would otherwise have `timeoutMs`. */
  share(timeoutMs: number): number {
    const { leftMs } = this;
    return Math.min(timeoutMs, leftMs, Math.max(SHARE_MS_MIN, Math.floor(leftMs / 2)));
  }

  /** Runs `work` with a deadline that is earlier by `ms`. */
  async reserving<T>(ms: number, work: () => Promise<T>): Promise<T> {
    this.#endMs -= this.#scale * ms;
    return work().finally(() => (this.#endMs += this.#scale * ms));
  }

  /** Runs work that depends on the size of the data. Its duration does not count. */
  async suspended<T>(work: () => Promise<T>): Promise<T> {
    const startMs = performance.now();
    this.#isSuspended = true;
    return work().finally(() => {
      this.#isSuspended = false;
      this.#endMs += performance.now() - startMs;
    });
  }
}

export class BoundedEndpoints extends Endpoints {
  readonly #deadline: Deadline;

  constructor(connection: ConnectionSettings, deadline: Deadline) {
    super(connection);
    this.#deadline = deadline;
  }

  override async request<Q, R>(
    method: MethodDescriptor<Q, R>,
    request: Partial<Q>,
    options: RequestOptions = {},
  ): Promise<R> {
    const client = await this.client();
    const usualMs = options.timeoutMs ?? this.connection.commandTimeoutMs;
    // No other request depends on a hash.
    const timeoutMs =
      method.path === MaintenanceService.hashKV.path
        ? Math.min(usualMs, this.#deadline.leftMs)
        : this.#deadline.share(usualMs);
    return client.request(method, request, { ...options, timeoutMs });
  }

  override client(): Promise<Client> {
    const timeoutMs = this.#deadline.share(2 * this.connection.commandTimeoutMs);
    return within(
      timeoutMs,
      () => super.client(),
      () => new LoginError('the login timed out; check --endpoints, and that a quorum is running'),
    );
  }
}

/** Rejects with the result of `late` after `timeoutMs`, even if `work` ignores its signal. */
export function within<T>(
  timeoutMs: number,
  work: (signal: AbortSignal) => Promise<T>,
  late: () => Error,
): Promise<T> {
  const controller = new AbortController();
  return new Promise((resolve, reject) => {
    const expire = (): void => {
      reject(late());
      controller.abort();
    };
    const timer = setTimeout(expire, Math.min(timeoutMs, 2 ** 31 - 1));
    void work(controller.signal)
      .then(resolve, reject)
      .finally(() => clearTimeout(timer));
  });
}
