import { decodeUtf8 } from '@conclave/base';
import {
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  AuthUserDeleteRequest,
  RequestField,
  RequestHeader,
  encodeInternalRaftRequest,
} from '@conclave/wire';
import { authUpdateOf } from './auth-summary.js';

type Request = readonly [field: number, body: Uint8Array];

const fields = (name: string, hash: string) => ({ name, password: '', hashedPassword: btoa(hash) });
const add = (name: string, hash: string): Request => [
  RequestField.AUTH_USER_ADD,
  AuthUserAddRequest.encode({ ...fields(name, hash), options: null }),
];
const change = (name: string, hash: string): Request => [
  RequestField.AUTH_USER_CHANGE_PASSWORD,
  AuthUserChangePasswordRequest.encode(fields(name, hash)),
];
const remove = (name: string): Request => [
  RequestField.AUTH_USER_DELETE,
  AuthUserDeleteRequest.encode({ name }),
];
const ENABLE: Request = [RequestField.AUTH_ENABLE, new Uint8Array()];

test.each([
  ['a change', [change('root', 'b')], 'b'],
  ['a second addition, which fails', [add('root', 'b')], 'a'],
  ['a deletion and an addition', [remove('root'), add('root', 'b')], 'b'],
  ['a deletion with authentication, which fails', [ENABLE, remove('root'), add('root', 'b')], 'a'],
  ['the requests for another user', [remove('ann'), add('ann', 'b'), change('ann', 'c')], 'a'],
])("root's hash after %s", (_name, requests, expected) => {
  const auth = { isEnabled: false, rootHash: new Uint8Array() };
  for (const [field, body] of [add('root', 'a'), ...requests])
    authUpdateOf(field, encodeInternalRaftRequest(RequestHeader.create(), field, body))?.(auth);
  expect(decodeUtf8(auth.rootHash)).toBe(expected);
});
