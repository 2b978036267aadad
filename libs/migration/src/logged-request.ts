/**
 * A request as an etcd's log has it, made what our log would have: the same bytes, but for two things.
 *
 * Up to 3.4 an etcd wrote new passwords into its log, and each member hashed them for itself; they are hashed
 * here. And requests of the v2 API stand between those of v3.
 */
import { encodeBase64 } from '@conclave/auth';
import { EMPTY_BYTES } from '@conclave/base';
import {
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  RequestField,
  decodeInternalRaftRequest,
  encodeInternalRaftRequest,
} from '@conclave/wire';

/** What an entry carries that asks for nothing. */
export const EMPTY_REQUEST = EMPTY_BYTES;

/** Types of entries: what they change. */
export const EtcdEntryType = { NORMAL: 0, CONF_CHANGE: 1 } as const;

/** etcd's default. */
const BCRYPT_COST = 10;
/** A request of the v2 API has its method where one of v3 has nothing: tags of the id and the method. */
const ID_TAG = 0x08;
const METHOD_TAG = 0x12;

export async function requestOf(data: Uint8Array): Promise<Uint8Array> {
  if (data.length === 0 || isV2(data)) return EMPTY_REQUEST;
  const { header, field, body } = decodeInternalRaftRequest(data);
  if (field === RequestField.AUTH_USER_ADD) {
    const request = AuthUserAddRequest.decode(body);
    if (request.options?.noPassword === true || request.hashedPassword !== '') return data;
    const hashed = AuthUserAddRequest.encode(await withHash(request));
    return encodeInternalRaftRequest(header, field, hashed);
  }
  if (field === RequestField.AUTH_USER_CHANGE_PASSWORD) {
    const request = AuthUserChangePasswordRequest.decode(body);
    if (request.hashedPassword !== '') return data;
    const hashed = AuthUserChangePasswordRequest.encode(await withHash(request));
    return encodeInternalRaftRequest(header, field, hashed);
  }
  return data;
}

/** Whether an entry of v3 is what a member says of itself, or the version of the cluster. */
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

/** The request with its password's hash in place of the password. */
async function withHash<R extends AuthUserAddRequest | AuthUserChangePasswordRequest>(
  request: R,
): Promise<R> {
  const bcrypt = require('bcrypt') as { hash(password: string, cost: number): Promise<string> };
  const hash = await bcrypt.hash(request.password, BCRYPT_COST);
  return { ...request, password: '', hashedPassword: encodeBase64(Buffer.from(hash)) };
}
