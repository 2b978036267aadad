/** Classifies the requests in etcd's WAL, and hashes the plaintext passwords of older releases. */
import { encodeBase64 } from '@conclave/base';
import {
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  RequestField,
  decodeInternalRaftRequest,
} from '@conclave/wire';
import type { EtcdRelease } from './etcd-release.js';

export const EtcdEntryType = { NORMAL: 0, CONF_CHANGE: 1 } as const;

/** etcd's default. */
const BCRYPT_COST = 10;
/** The protobuf tags of a v2 request's ID and method. A v3 request never has the method's tag. */
const ID_TAG = 0x08;
const METHOD_TAG = 0x12;

/**
 * Returns the request body with a hash in place of a plaintext password. Up to etcd 3.4 the WAL holds
 * plaintext, and even an empty password is hashed. From 3.5 on, an empty password disables password login.
 */
export async function withHashedPassword(
  field: number,
  body: Uint8Array,
  clusterVersion: EtcdRelease | null,
): Promise<Uint8Array> {
  const hashesEmpty = clusterVersion !== null && clusterVersion.minor < 5;
  const needsHash = (request: AuthUserAddRequest | AuthUserChangePasswordRequest): boolean =>
    request.hashedPassword === '' && (hashesEmpty || request.password !== '');
  if (field === RequestField.AUTH_USER_ADD) {
    const request = AuthUserAddRequest.decode(body);
    if (request.options?.noPassword === true || !needsHash(request)) return body;
    return AuthUserAddRequest.encode(await withHash(request));
  }
  if (field === RequestField.AUTH_USER_CHANGE_PASSWORD) {
    const request = AuthUserChangePasswordRequest.decode(body);
    if (needsHash(request)) return AuthUserChangePasswordRequest.encode(await withHash(request));
  }
  return body;
}

/** Returns true if a v3 entry sets a member's attributes or the cluster version. */
export function changesMembers(data: Uint8Array): boolean {
  if (data.length === 0) return false;
  const { field } = decodeInternalRaftRequest(data);
  return (
    field === RequestField.CLUSTER_VERSION_SET || field === RequestField.CLUSTER_MEMBER_ATTR_SET
  );
}

export function isV2(data: Uint8Array): boolean {
  let at = 0;
  if (data[at] === ID_TAG) {
    at++;
    while ((data[at++] ?? 0) >= 128);
  }
  return data[at] === METHOD_TAG;
}

async function withHash<R extends AuthUserAddRequest | AuthUserChangePasswordRequest>(
  request: R,
): Promise<R> {
  const bcrypt = require('bcrypt') as { hash(password: string, cost: number): Promise<string> };
  const hash = await bcrypt.hash(request.password, BCRYPT_COST);
  return { ...request, password: '', hashedPassword: encodeBase64(Buffer.from(hash)) };
}
