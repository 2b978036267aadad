/** Makes the calls of one HTTP request, with the credentials of its client. */
import type { IncomingMessage } from 'node:http';
import {
  type CallHandler,
  EMPTY_METADATA,
  type Metadata,
  Status,
  type StreamedMessage,
  TraceMetadata,
  WRITE_ID,
  assertDefined,
  hostOf,
} from '@conclave/base';
import { type LocalCaller, callOnce, identityOf } from '@conclave/sockets';
import type { MethodDescriptor } from '@conclave/wire';
import { type PasswordLogins, basicCredentials } from '../password-logins.js';
import { ApiError, callError, hasCode } from './api-error.js';
import { CANCELED, Cancellation } from './cancellation.js';

export interface CallerPorts {
  /** The gRPC handlers by service name. */
  readonly services: ReadonlyMap<string, CallHandler>;
  /** For the calls of this process. */
  readonly handler: CallHandler;
  readonly logins: PasswordLogins;
  readonly limits: { readonly requestTimeoutMs: number };
}

export interface CallOptions<Response> {
  readonly writeId?: string | null;
  /** The default is the caller's. With null, the call is made even if the client has disconnected. */
  readonly cancellation?: Cancellation | null;
  /** Reads a large response, which is otherwise collected. */
  readonly readStreamed?: (message: StreamedMessage) => Promise<Response>;
}

export const UNCANCELABLE = Object.freeze({ cancellation: null });

const AUTHORIZATION = 'authorization';
/** Other metadata, such as a key pattern, would change what an event ID stands for. */
const FORWARDED_HEADERS = [AUTHORIZATION, TraceMetadata.PARENT, TraceMetadata.STATE];
const BEARER = /^bearer +/i;
/** Any change of a user or a role invalidates all JWTs, so even a new token can be rejected. */
const ATTEMPTS_MAX = 3;

export class ApiCaller {
  /** Canceled when the client disconnects. */
  readonly cancellation: Cancellation;
  readonly #ports: CallerPorts;
  readonly #basic: string | null;
  #identity: LocalCaller;
  /** The token for `#basic`, or null before the login. */
  #token: string | null = null;

  constructor(
    ports: CallerPorts,
    request: IncomingMessage,
    route: string,
    isUrgent = false,
    cancellation = new Cancellation(),
  ) {
    this.cancellation = cancellation;
    this.#ports = ports;
    this.#basic = basicCredentials(request.headers.authorization);
    let metadata: Metadata = EMPTY_METADATA;
    for (const name of FORWARDED_HEADERS) {
      const value = request.headers[name];
      if (typeof value !== 'string') continue;
      metadata = new Map(metadata).set(
        name,
        name === AUTHORIZATION ? value.replace(BEARER, '') : value,
      );
    }
    const http = { method: request.method ?? '', route };
    this.#identity = { metadata, peer: identityOf(request.socket), http, isUrgent };
  }

  /** After `login`, this is equal only for callers with the same permissions. */
  get credentials(): string {
    const { metadata, peer } = this.#identity;
    return JSON.stringify([metadata.get(AUTHORIZATION), peer.certificate?.commonName]);
  }

  /** The client's address without its port. */
  get host(): string {
    return hostOf(this.#identity.peer.address);
  }

  handlerOf({ service }: Pick<MethodDescriptor, 'service'>): CallHandler {
    return assertDefined(this.#ports.services.get(service), 'each service has a handler');
  }

  /** Returns the identity of the last call, with additional metadata. */
  identityWith(name: string, value: string): LocalCaller {
    return { ...this.#identity, metadata: new Map(this.#identity.metadata).set(name, value) };
  }

  get needsLogin(): boolean {
    return this.#basic !== null && this.#token === null;
  }

  /** Exchanges a password for a token, unless there is none or that has been done. */
  async login(): Promise<void> {
    if (this.#basic === null || this.#token !== null) return;
    const login = await this.#ports.logins.login(this.#basic, this.#identity);
    if (!login.ok && login.code === Status.UNAVAILABLE)
      throw new ApiError('unavailable', login.message);
    if (!login.ok) throw callError(login.code, login.message);
    this.#token = login.token;
    this.#identity = this.identityWith(AUTHORIZATION, login.token);
  }

  /** Resolves with the first response. If a cached token is rejected, it logs in again. */
  call<Request, Response>(
    method: MethodDescriptor<Request, Response>,
    fields: Partial<Request>,
    options: CallOptions<Response> = {},
  ): Promise<Response> {
    const request = method.request.encode(method.request.create(fields));
    const basic = this.#basic;
    const attempt = (): Promise<Response> => this.#send(method, request, options);
    return basic === null ? attempt() : this.#withLogin(basic, attempt);
  }

  async #withLogin<Response>(basic: string, call: () => Promise<Response>): Promise<Response> {
    for (let attempt = 1; ; attempt++) {
      if (this.needsLogin) await this.login();
      try {
        return await call();
      } catch (error) {
        if (!hasCode(error, 'unauthenticated')) throw error;
        this.#ports.logins.evict(basic, this.#token ?? '');
        this.#token = null;
        // Only a login can show that the password is wrong.
        if (attempt === ATTEMPTS_MAX) throw new ApiError('unavailable', error.message);
      }
    }
  }

  /**
   * Makes a read that the client has not requested. It has root's permissions and is not in the access
   * log, so its result must not reach the client.
   */
  readAsServer<Request, Response>(
    method: MethodDescriptor<Request, Response>,
    fields: Partial<Request>,
  ): Promise<Response> {
    const request = method.request.encode(method.request.create(fields));
    return send(this.#ports.handler, method, request, this.#ports.limits.requestTimeoutMs);
  }

  #send<Request, Response>(
    method: MethodDescriptor<Request, Response>,
    request: Uint8Array,
    { writeId, readStreamed, cancellation = this.cancellation }: CallOptions<Response>,
  ): Promise<Response> {
    const identity = writeId ? this.identityWith(WRITE_ID, writeId) : this.#identity;
    const { requestTimeoutMs } = this.#ports.limits;
    return send(
      this.handlerOf(method),
      method,
      request,
      requestTimeoutMs,
      identity,
      readStreamed,
      cancellation,
    );
  }
}

/** Without an identity, the caller is this process. */
function send<Request, Response>(
  handler: CallHandler,
  method: MethodDescriptor<Request, Response>,
  request: Uint8Array,
  timeoutMs: number,
  identity?: LocalCaller,
  readStreamed?: CallOptions<Response>['readStreamed'],
  cancellation?: Cancellation | null,
): Promise<Response> {
  if (cancellation?.isCanceled) return Promise.reject(CANCELED);
  return new Promise<Response>((resolve, reject) => {
    const stop = (): void => cancel();
    cancellation?.on(stop);
    const cancel = callOnce(
      handler,
      method.path,
      request,
      timeoutMs,
      (code, message, bytes) => {
        cancellation?.off(stop);
        if (code !== Status.OK) reject(callError(code, message));
        else if (bytes !== null) resolve(method.response.decode(bytes));
        else reject(new ApiError('unavailable', 'the call ended without a response'));
      },
      identity,
      readStreamed &&
        ((message) => {
          cancellation?.off(stop);
          resolve(readStreamed(message));
        }),
    );
  });
}
