/**
 * Observes the calls of clients, and writes one line of JSON for each.
 *
 * A call that another member has forwarded is not logged, because that member logs it. The calls that a
 * process makes for its own health checks are not logged either.
 */
import {
  type ByteString,
  type CallHandler,
  type CallObserver,
  CallerMetadata,
  ConclaveError,
  type Probe,
  type RequestHeaders,
  observeCall,
  observeUnary,
} from '@conclave/base';
import { NO_ROTATION, type SinkFile, openOutput } from '@conclave/telemetry';
import { AuthService, METHOD_ROWS_BY_PATH } from '@conclave/wire';
import { AccessOutput, paced } from './access-output.js';
import type { CallResult } from './call-result.js';
import { textField, userField } from './json-fields.js';
import { type CallRecorder, LoggedCall, LoggedWatchStream } from './logged-calls.js';
import type { AccessLogOptions } from './options.js';
import { RequestSummary } from './request-summary.js';
import type { TokenUsers } from './token-users.js';

/** The address of a member's or a gateway's own calls. */
const OWN_CALLS = 'edge';
const MEMBER = 'member ';
const GATEWAY = 'gateway ';

export class AccessLog {
  readonly #output: AccessOutput;
  readonly #prefixes: readonly ByteString[];

  constructor(file: SinkFile, prefixes: readonly ByteString[], probe: Probe) {
    this.#output = new AccessOutput(file, probe);
    this.#prefixes = prefixes;
  }

  /** Throws a `ConclaveError` with code `log-output` if the output cannot be opened. */
  static open({ output, prefixes, rotation }: AccessLogOptions, probe: Probe): AccessLog {
    try {
      return new AccessLog(paced(openOutput(output, rotation ?? NO_ROTATION)), prefixes, probe);
    } catch (cause) {
      const text = `--access-log-output: ${(cause as Error).message}`;
      throw new ConclaveError('log-output', text, { output }, cause);
    }
  }

  /** Wraps `handler` so that its calls are logged. */
  observe(handler: CallHandler, users: TokenUsers): CallHandler {
    const log = { output: this.#output, prefixes: this.#prefixes, users, clock: new LineClock() };
    return {
      open(call) {
        const observer = observerOf(log, call.headers);
        return observer === null ? handler.open(call) : observeCall(handler, observer, call);
      },
      unary(headers) {
        const observer = observerOf(log, headers);
        if (observer === null) return handler.unary?.(headers) ?? null;
        return observeUnary(handler, observer);
      },
    };
  }

  /** Call this after the last call has ended. Takes at most half a second. */
  close(): Promise<void> {
    return this.#output.close();
  }
}

interface LogContext {
  readonly output: AccessOutput;
  readonly prefixes: readonly ByteString[];
  readonly users: TokenUsers;
  readonly clock: LineClock;
}

/** Formats the time once per millisecond. */
class LineClock {
  #wallMs = 0;
  #start = '';

  lineStart(): string {
    const wallMs = Date.now();
    if (wallMs !== this.#wallMs) this.#start = `{"ts":"${new Date(wallMs).toISOString()}"`;
    this.#wallMs = wallMs;
    return this.#start;
  }
}

/** Returns null if calls with these headers are not logged. */
function observerOf(log: LogContext, headers: RequestHeaders): CallObserver | null {
  const row = METHOD_ROWS_BY_PATH.get(headers.method);
  const client = headers.metadata.get(CallerMetadata.ADDRESS) ?? headers.peer.address;
  if (row === undefined || row.permission === 'internal') return null;
  if (client === OWN_CALLS || headers.peer.address.startsWith(MEMBER)) return null;
  const caller = new Caller(headers);
  const Inspector = row.rule.shape === 'watch' ? LoggedWatchStream : LoggedCall;
  return {
    headers,
    started: () => null,
    inspect(sequence) {
      const address = sequence?.address ?? '';
      return address === OWN_CALLS ? null : new Inspector(new LineRecorder(log, caller, address));
    },
  };
}

/** What the calls with the same request headers share. */
class Caller {
  readonly headers: RequestHeaders;
  /** A login ignores the caller's token and certificate. */
  readonly isLogin: boolean;
  readonly token: string | undefined;
  /** The common name of a verified certificate, or ''. */
  readonly commonName: string;
  #fields = '';
  #fieldsAddress = '';

  constructor(headers: RequestHeaders) {
    const { method, metadata } = headers;
    this.headers = headers;
    this.isLogin = method === AuthService.authenticate.path;
    this.token = this.isLogin
      ? undefined
      : (metadata.get('token') ?? metadata.get('authorization'));
    this.commonName = metadata.get(CallerMetadata.COMMON_NAME) ?? '';
  }

  /** Returns the fields that follow `user`. A gateway's unary calls carry `address` outside the headers. */
  fields(address: string): string {
    if (this.#fields !== '' && address === this.#fieldsAddress) return this.#fields;
    const { method, metadata, peer } = this.headers;
    const isGateway = peer.address.startsWith(GATEWAY);
    const client = isGateway ? address || metadata.get(CallerMetadata.ADDRESS) : peer.address;
    const hasOtherName = this.commonName !== '' && (this.isLogin || this.token !== undefined);
    this.#fieldsAddress = address;
    this.#fields = [
      hasOtherName ? textField('commonName', this.commonName) : '',
      client ? textField('client', client) : '',
      isGateway ? textField('gateway', peer.address.slice(GATEWAY.length)) : '',
      textField('method', method),
    ].join('');
    return this.#fields;
  }
}

class LineRecorder implements CallRecorder {
  readonly #log: LogContext;
  readonly #caller: Caller;
  readonly #address: string;
  /** Null while the caller's token has not been verified. */
  #user: string | null;

  constructor(log: LogContext, caller: Caller, address: string) {
    this.#log = log;
    this.#caller = caller;
    this.#address = address;
    this.#user = caller.token !== undefined ? null : caller.isLogin ? '' : caller.commonName;
  }

  newSummary(): RequestSummary {
    return new RequestSummary(this.#caller.headers.method, this.#log.prefixes);
  }

  identify(): void {
    const { token, headers } = this.#caller;
    if (token === undefined) return;
    const { users } = this.#log;
    this.#user ??= users.userOf(token, headers);
    if (this.#user === null) users.resolve?.(token);
  }

  loggedIn(user: string, token: string): void {
    this.#user = user;
    this.#log.users.issued?.(token, user);
  }

  record(summary: RequestSummary, result: CallResult): void {
    if (!summary.isLogged(result.isDenied)) return;
    const { output, users, clock } = this.#log;
    const { token, headers } = this.#caller;
    const start = clock.lineStart();
    const request = this.#caller.fields(this.#address) + summary.keys.format() + summary.fields;
    const end = `${request}${result.fields}}\n`;
    if (result.hasInvalidToken) return output.write(start + userField(null) + end);
    if (token !== undefined) this.#user ??= users.userOf(token, headers);
    if (token === undefined || this.#user !== null) {
      return output.write(start + userField(this.#user) + end);
    }
    const line = { start, end };
    const release = (user: string | null): void => output.release(line, user);
    if (output.hold(line) && users.resolve?.(token, release) !== true) release(null);
  }
}
