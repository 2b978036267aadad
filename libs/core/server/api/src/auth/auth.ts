/**
 * The Auth service: users, roles, and enabling authentication.
 *
 * Changes are authorized when their log entry is applied. Passwords never enter the log, because
 * the receiving member hashes them. Reads are linearizable by default.
 */
import { ROOT, decodePasswordHash, signJwt } from '@conclave/auth';
import { decodeUtf8, encodeBase64, encodeUtf8 } from '@conclave/base';
import {
  AuthDisableRequest,
  AuthEnableRequest,
  AuthRoleAddRequest,
  AuthRoleDeleteRequest,
  AuthRoleGetRequest,
  AuthRoleGetResponse,
  AuthRoleGrantPermissionRequest,
  AuthRoleListResponse,
  AuthRoleRevokePermissionRequest,
  AuthStatusResponse,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  AuthUserDeleteRequest,
  AuthUserGetRequest,
  AuthUserGetResponse,
  AuthUserGrantRoleRequest,
  AuthUserListResponse,
  AuthUserRevokeRoleRequest,
  AuthenticateRequest,
  AuthenticateResponse,
  type Codec,
  InternalAuthenticateRequest,
  PermissionType,
  RequestField,
} from '@conclave/wire';
import type { ProposalResult } from '@conclave/replica';
import { type ApiContext, type UnaryMethod, bareProposal } from '../context.js';
import type { UnaryCall } from '../call/unary-call.js';
import { TOKEN_LETTERS } from './access.js';
import { unlessGatewayIsCutOff } from './survey.js';
import type { AuthPorts } from '../options.js';

/** A bcrypt hash in base64. A password can be changed to one even if the memory is full. */
const USUAL_HASH_LENGTH = 80;

/** Returns a method that validates a request by decoding it, and proposes its original bytes. */
function change<T>(field: number, codec: Codec<T>): UnaryMethod {
  return (api, call, body) => {
    codec.decode(body);
    api.write(call, field, body);
  };
}

/** Like `change`, for a request that takes memory. */
function addition<T>(field: number, codec: Codec<T>): UnaryMethod {
  const propose = change(field, codec);
  return (api, call, body) => {
    if (api.space.admitToMemory(call)) propose(api, call, body);
  };
}

export function authEnable(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  AuthEnableRequest.decode(body);
  unlessGatewayIsCutOff(api, call, () => api.write(call, RequestField.AUTH_ENABLE, body));
}

export const authDisable = change(RequestField.AUTH_DISABLE, AuthDisableRequest);
export const userDelete = change(RequestField.AUTH_USER_DELETE, AuthUserDeleteRequest);
export const userGrantRole = addition(RequestField.AUTH_USER_GRANT_ROLE, AuthUserGrantRoleRequest);
export const userRevokeRole = change(RequestField.AUTH_USER_REVOKE_ROLE, AuthUserRevokeRoleRequest);
export const roleAdd = addition(RequestField.AUTH_ROLE_ADD, AuthRoleAddRequest);
export const roleDelete = change(RequestField.AUTH_ROLE_DELETE, AuthRoleDeleteRequest);
export const roleGrantPermission = addition(
  RequestField.AUTH_ROLE_GRANT_PERMISSION,
  AuthRoleGrantPermissionRequest,
);
export const roleRevokePermission = change(
  RequestField.AUTH_ROLE_REVOKE_PERMISSION,
  AuthRoleRevokePermissionRequest,
);

/** Ignores a password hash that the client sends. */
export function userAdd(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { name, password, options } = AuthUserAddRequest.decode(body);
  if (name === '') return call.fail('user-empty');
  if (!api.space.admitToMemory(call)) return;
  const add = (hashedPassword: string): void => {
    const request = AuthUserAddRequest.encode({ name, password: '', options, hashedPassword });
    api.write(call, RequestField.AUTH_USER_ADD, request);
  };
  if (options?.noPassword) add('');
  else hashPassword(api, call, password, add);
}

/**
 * Uses the client's hash if there is no password. If both are empty, the user can no longer log in.
 * Applying the entry ignores the password of a user that was created without one, so it is rejected here.
 */
export function userChangePassword(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { name, password, hashedPassword } = AuthUserChangePasswordRequest.decode(body);
  if (decodePasswordHash(hashedPassword) === null) return call.fail('bad-auth-management');
  if (hashedPassword.length > USUAL_HASH_LENGTH && !api.space.admitToMemory(call)) return;
  const set = (hash: string): void => {
    const request = { name, password: '', hashedPassword: hash };
    const encoded = AuthUserChangePasswordRequest.encode(request);
    api.write(call, RequestField.AUTH_USER_CHANGE_PASSWORD, encoded);
  };
  const check = (): void => {
    const isEmpty = password === '' && hashedPassword === '';
    if (!isEmpty && api.replica.machine.auth.user(name)?.noPassword)
      call.fail('password-not-changeable');
    else if (password === '') set(hashedPassword);
    else hashPassword(api, call, password, set);
  };
  api.linearizable(call, check);
}

export function authStatus(api: ApiContext, call: UnaryCall): void {
  api.readAsRequested(call, () => {
    const { enabled, revision } = api.replica.machine.auth;
    const response = AuthStatusResponse.create({ enabled, authRevision: revision });
    api.reply(call, AuthStatusResponse.encode(response));
  });
}

export function userList(api: ApiContext, call: UnaryCall): void {
  api.readAsRequested(call, () => {
    const users = api.replica.machine.auth.userNames;
    api.reply(call, AuthUserListResponse.encode({ header: null, users }));
  });
}

export function roleList(api: ApiContext, call: UnaryCall): void {
  api.readAsRequested(call, () => {
    const roles = api.replica.machine.auth.roleNames;
    api.reply(call, AuthRoleListResponse.encode({ header: null, roles }));
  });
}

/** Users may read their own record. */
export function userGet(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { name } = AuthUserGetRequest.decode(body);
  const isSelf = (username: string): boolean => username === name;
  readOwn(api, call, isSelf, () => {
    const user = api.replica.machine.auth.user(name);
    if (user === null) return call.fail('user-not-found');
    const roles = [...user.roles];
    api.reply(call, AuthUserGetResponse.encode({ header: null, roles }));
  });
}

/**
 * Users may read the roles that they have. The root role is always reported with access to all
 * keys.
 */
export function roleGet(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { role: name } = AuthRoleGetRequest.decode(body);
  const { auth } = api.replica.machine;
  const isHeld = (username: string): boolean => auth.user(username)?.roles.includes(name) ?? false;
  readOwn(api, call, isHeld, () => {
    const role = auth.role(name);
    if (role === null) return call.fail('role-not-found');
    const perm = name === ROOT ? [EVERYTHING] : [...role.permissions];
    api.reply(call, AuthRoleGetResponse.encode({ header: null, perm }));
  });
}

const EVERYTHING = Object.freeze({
  permType: PermissionType.READWRITE,
  key: new Uint8Array(0),
  rangeEnd: new Uint8Array(1),
});

/** Hashes the password and encodes the hash in base64, as etcd does in its log. */
function hashPassword(
  api: ApiContext,
  call: UnaryCall,
  password: string,
  next: (hash: string) => void,
): void {
  const { auth } = api.ports;
  if (auth === undefined) return call.fail('no-passwords');
  call.hold(() =>
    auth.passwords.hash(
      password,
      (error, hash) => {
        if (call.isFinished) return;
        if (error !== null) call.fail(PASSWORD_ERRORS[error]);
        else next(encodeBase64(encodeUtf8(hash)));
      },
      call.request.length,
    ),
  );
}

/** Performs a read for an administrator, or for a user who satisfies `isSelf` in the state that is read. */
function readOwn(
  api: ApiContext,
  call: UnaryCall,
  isSelf: (username: string) => boolean,
  respond: () => void,
): void {
  api.readAsRequested(call, () => {
    const error = api.access.checkSelfOrAdmin(call.headers, isSelf);
    if (error !== null) call.fail(error);
    else respond();
  });
}

/** Maps the reasons for not hashing or verifying a password to API errors. */
const PASSWORD_ERRORS = {
  busy: 'passwords-busy',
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

/**
 * Auth/Authenticate: exchanges a username and password for a token.
 *
 * The password is verified asynchronously, after a linearizable read. A simple token is then
 * replicated through the log, while a JWT needs no entry. If users change in the meantime, the
 * login restarts, because the password may have changed.
 */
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
    // Equal checks share their work, which must not reveal that two names are both unknown.
    const checked = hash === DECOY ? `${name}:${password}` : password;
    this.#call.hold(() =>
      ports.passwords.verify(
        checked,
        hash,
        (error, isMatch) => {
          if (this.#call.isFinished) return;
          if (error !== null) return this.#call.fail(PASSWORD_ERRORS[error]);
          if (!isMatch || user === null) return this.#call.fail('login-failed');
          if (auth.revision !== revision) this.check();
          else if (ports.jwt === null) this.#issueSimpleToken(ports, revision);
          else this.#issueJwt(ports, ports.jwt, revision);
        },
        this.#call.request.length,
      ),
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
