/**
 * The Auth service: users, roles, and enabling authentication. `login.ts` implements Authenticate.
 *
 * Changes are authorized when their log entry is applied. Passwords never enter the log, because
 * the receiving member hashes them. Reads are linearizable.
 */
import { ROOT, decodeBase64, encodeBase64 } from '@conclave/auth';
import { encodeUtf8 } from '@conclave/base';
import { Feature } from '@conclave/statemachine';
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
  type Codec,
  type MethodPermission,
  PermissionType,
  RequestField,
} from '@conclave/wire';
import type { AccessErrorCode } from './access.js';
import type { ApiContext, UnaryMethod } from '../context.js';
import { PASSWORD_ERRORS } from './login.js';
import type { UnaryCall } from '../call/unary-call.js';

/** A new cluster agrees on its feature number within about a second. */
const CAPABLE_WAIT_MS = 3_000;
const CAPABLE_POLL_MS = 50;

/** Returns a method that validates a request by decoding it, and proposes its original bytes. */
function change<T>(field: number, codec: Codec<T>): UnaryMethod {
  return (api, call, body) => {
    codec.decode(body);
    whenCapable(api, call, () => api.write(call, field, body));
  };
}

export const authEnable = change(RequestField.AUTH_ENABLE, AuthEnableRequest);
export const authDisable = change(RequestField.AUTH_DISABLE, AuthDisableRequest);
export const userDelete = change(RequestField.AUTH_USER_DELETE, AuthUserDeleteRequest);
export const userGrantRole = change(RequestField.AUTH_USER_GRANT_ROLE, AuthUserGrantRoleRequest);
export const userRevokeRole = change(RequestField.AUTH_USER_REVOKE_ROLE, AuthUserRevokeRoleRequest);
export const roleAdd = change(RequestField.AUTH_ROLE_ADD, AuthRoleAddRequest);
export const roleDelete = change(RequestField.AUTH_ROLE_DELETE, AuthRoleDeleteRequest);
export const roleGrantPermission = change(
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
  const add = (hashedPassword: string): void => {
    const request = AuthUserAddRequest.encode({ name, password: '', options, hashedPassword });
    api.write(call, RequestField.AUTH_USER_ADD, request);
  };
  whenCapable(api, call, () => {
    if (options?.noPassword) add('');
    else hashPassword(api, call, password, add);
  });
}

/**
 * Uses the client's hash if there is no password. If both are empty, the user can no longer log in.
 */
export function userChangePassword(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { name, password, hashedPassword } = AuthUserChangePasswordRequest.decode(body);
  if (decodeBase64(hashedPassword) === null) return call.fail('bad-auth-management');
  const set = (hash: string): void => {
    const request = { name, password: '', hashedPassword: hash };
    const encoded = AuthUserChangePasswordRequest.encode(request);
    api.write(call, RequestField.AUTH_USER_CHANGE_PASSWORD, encoded);
  };
  whenCapable(api, call, () => {
    if (password === '') set(hashedPassword);
    else hashPassword(api, call, password, set);
  });
}

export function authStatus(api: ApiContext, call: UnaryCall): void {
  read(api, call, 'optional', () => {
    const { enabled, revision } = api.replica.machine.auth;
    const response = AuthStatusResponse.create({ enabled, authRevision: revision });
    api.reply(call, AuthStatusResponse.encode(response));
  });
}

export function userList(api: ApiContext, call: UnaryCall): void {
  read(api, call, 'admin', () => {
    const users = api.replica.machine.auth.userNames;
    api.reply(call, AuthUserListResponse.encode({ header: null, users }));
  });
}

export function roleList(api: ApiContext, call: UnaryCall): void {
  read(api, call, 'admin', () => {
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

function read(
  api: ApiContext,
  call: UnaryCall,
  permission: MethodPermission,
  respond: () => void,
): void {
  readAuthorized(api, call, () => api.access.checkMethod(permission, call.headers), respond);
}

function readOwn(
  api: ApiContext,
  call: UnaryCall,
  isOwn: (username: string) => boolean,
  respond: () => void,
): void {
  readAuthorized(api, call, () => api.access.checkSelfOrAdmin(call.headers, isOwn), respond);
}

/** Performs a linearizable read, and checks permissions against the state that is read. */
function readAuthorized(
  api: ApiContext,
  call: UnaryCall,
  check: () => AccessErrorCode | null,
  respond: () => void,
): void {
  api.linearizable(call, () => {
    const error = check();
    if (error !== null) call.fail(error);
    else respond();
  });
}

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
    auth.passwords.hash(password, (error, hash) => {
      if (call.isFinished) return;
      if (error !== null) call.fail(PASSWORD_ERRORS[error]);
      else next(encodeBase64(encodeUtf8(hash)));
    }),
  );
}

/** Waits until every member supports authentication. */
function whenCapable(api: ApiContext, call: UnaryCall, next: () => void): void {
  const { replica } = api;
  const isCapable = (): boolean => replica.machine.feature >= Feature.AUTH;
  if (isCapable()) return next();
  const deadlineMs = replica.nowMs + CAPABLE_WAIT_MS;
  const poll = (): void => {
    if (call.isFinished) return;
    if (isCapable()) next();
    else if (replica.nowMs >= deadlineMs) call.fail('not-capable');
    else call.hold(() => replica.after(CAPABLE_POLL_MS, poll));
  };
  poll();
}
