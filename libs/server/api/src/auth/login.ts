/**
 * Auth/Authenticate: exchanges a username and password for a token.
 *
 * The password is verified asynchronously, after a linearizable read. A simple token is then
 * replicated through the log, while a JWT needs no entry. If users change in the meantime, the
 * login restarts, because the password may have changed.
 */
import { signJwt } from '@conclave/auth';
import { decodeUtf8 } from '@conclave/base';
import type { ProposalResult } from '@conclave/replica';
import {
  AuthenticateRequest,
  AuthenticateResponse,
  InternalAuthenticateRequest,
  RequestField,
} from '@conclave/wire';
import { TOKEN_LETTERS } from './access.js';
import { type ApiContext, bareProposal } from '../context.js';
import type { AuthPorts } from '../options.js';
import type { UnaryCall } from '../call/unary-call.js';

/** Maps the reasons for not hashing or verifying a password to API errors. */
export const PASSWORD_ERRORS = {
  busy: 'too-many-requests',
  'too-long': 'too-long',
  broken: 'no-passwords',
} as const;

/** How often a login is attempted while users keep changing, before it fails. */
const ATTEMPTS_MAX = 4;
/**
 * A hash that matches no password. Verifying it makes an unknown user take as long as a known one.
 */
const DECOY = '$2a$10$AZQHeSBLyoscwVsxEqUG4Ow.Svmal.DqwuQ.j4T52vb.7VKfa8gE6';
const LETTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';

export function authenticate(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const request = AuthenticateRequest.decode(body);
  api.linearizable(call, () => new Login(api, call, request).check());
}

class Login {
  readonly #api: ApiContext;
  readonly #call: UnaryCall;
  readonly #request: AuthenticateRequest;
  #attempts = 0;

  constructor(api: ApiContext, call: UnaryCall, request: AuthenticateRequest) {
    this.#api = api;
    this.#call = call;
    this.#request = request;
  }

  check(): void {
    const { name, password } = this.#request;
    const { auth } = this.#api.replica.machine;
    const ports = this.#api.ports.auth;
    if (!auth.enabled) return this.#call.fail('auth-not-enabled');
    if (ports === undefined) return this.#call.fail('no-passwords');
    if (++this.#attempts > ATTEMPTS_MAX) return this.#call.fail('old-auth-revision');
    const user = auth.user(name);
    if (user?.noPassword) return this.#call.fail('no-password-user');
    const { revision } = auth;
    const hash = user === null ? DECOY : decodeUtf8(user.password) || DECOY;
    this.#call.hold(() =>
      ports.passwords.verify(password, hash, (error, isMatch) => {
        if (this.#call.isFinished) return;
        if (error !== null) return this.#call.fail(PASSWORD_ERRORS[error]);
        if (!isMatch || user === null) return this.#call.fail('login-failed');
        if (auth.revision !== revision) this.check();
        else if (ports.jwt === null) this.#issueSimpleToken(ports, revision);
        else this.#issueJwt(ports, ports.jwt, revision);
      }),
    );
  }

  /** Issues a simple token. The log entry does not contain the password. */
  #issueSimpleToken(ports: AuthPorts, revision: number): void {
    const { name } = this.#request;
    const simpleToken = randomLetters(ports);
    const body = InternalAuthenticateRequest.encode({ name, password: '', simpleToken });
    const caller = { username: '', revision };
    const proposal = { ...bareProposal(RequestField.AUTHENTICATE, body), caller };
    const done = (result: ProposalResult): void => {
      if (this.#call.isFinished) return;
      const isOld = result.ok && !result.result.ok && result.result.code === 'old-auth-revision';
      if (isOld) this.check();
      else this.#api.settle(this.#call, result, null);
    };
    const { replica, requestTimeoutMs } = this.#api;
    this.#call.hold(() => replica.propose(proposal, requestTimeoutMs, done));
  }

  #issueJwt(ports: AuthPorts, jwt: NonNullable<AuthPorts['jwt']>, revision: number): void {
    const exp = Math.floor((ports.wallMs() + jwt.ttlMs) / 1_000);
    const token = signJwt(jwt.keys, { username: this.#request.name, revision, exp });
    if (token === null) return this.#call.fail('verify-only');
    this.#api.reply(this.#call, AuthenticateResponse.encode({ header: null, token }));
  }
}

/** Uses rejection sampling, so that every letter is equally likely. */
function randomLetters(ports: AuthPorts): string {
  const fair = 256 - (256 % LETTERS.length);
  let out = '';
  while (out.length < TOKEN_LETTERS) {
    for (const byte of ports.randomBytes(2 * TOKEN_LETTERS)) {
      if (byte < fair && out.length < TOKEN_LETTERS) out += LETTERS.charAt(byte % LETTERS.length);
    }
  }
  return out;
}
