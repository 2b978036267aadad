/** Generates random auth entries and request headers for a few users and roles. */
import { EMPTY_BYTES, type Random, encodeUtf8 } from '@conclave/base';
import {
  AuthRoleAddRequest,
  AuthRoleDeleteRequest,
  AuthRoleGrantPermissionRequest,
  AuthUserAddRequest,
  AuthUserDeleteRequest,
  AuthUserGrantRoleRequest,
  AuthUserRevokeRoleRequest,
  ClusterMemberAttrSetRequest,
  type Entry,
  FeatureSet,
  InternalAuthenticateRequest,
  RequestField,
  type RequestHeader,
} from '@conclave/wire';
import { Feature } from '../features.js';
import type { LogWriter } from './member.js';

const USERS = ['root', 'ann', 'bob'];
const ROLES = ['root', 'some', 'all'];

/** Returns entries that add member `id` and enable the auth and v2 features. */
export function withAuth(log: LogWriter, id: bigint): Entry[] {
  const memberAttributes = { name: 'one', clientUrls: [] };
  const publish = { memberID: id, memberAttributes, feature: Feature.V2 };
  return [
    log.add(id),
    log.message(RequestField.CLUSTER_MEMBER_ATTR_SET, ClusterMemberAttrSetRequest, publish),
    log.message(RequestField.FEATURE_SET, FeatureSet, { feature: Feature.V2 }),
  ];
}

/** Returns a random user with an auth revision of at most `revision`. */
export function randomCaller(random: Random, revision: number): Partial<RequestHeader> {
  const authRevision = random.chance(0.9) ? revision : random.below(revision + 1);
  return { username: random.pick(['', 'root', 'root', ...USERS]), authRevision };
}

export function randomAuthEntry(log: LogWriter, random: Random, revision: number): Entry {
  const header = randomCaller(random, revision);
  const name = random.pick(USERS);
  const role = random.pick(ROLES);
  switch (random.below(10)) {
    case 0:
      return log.request(RequestField.AUTH_ENABLE, EMPTY_BYTES, header);
    case 1:
      if (random.chance(0.7)) return log.request(RequestField.AUTH_ENABLE, EMPTY_BYTES, header);
      return log.request(RequestField.AUTH_DISABLE, EMPTY_BYTES, header);
    case 2:
      return log.message(RequestField.AUTH_USER_ADD, AuthUserAddRequest, { name }, header);
    case 3:
      if (random.chance(0.7)) return authenticate(log, name, header);
      return log.message(RequestField.AUTH_USER_DELETE, AuthUserDeleteRequest, { name }, header);
    case 4:
      return log.message(RequestField.AUTH_ROLE_ADD, AuthRoleAddRequest, { name: role }, header);
    case 5:
      if (random.chance(0.7)) return grant(log, random, role, header);
      return log.message(RequestField.AUTH_ROLE_DELETE, AuthRoleDeleteRequest, { role }, header);
    case 6: {
      const revoke = { name, role };
      const { AUTH_USER_REVOKE_ROLE } = RequestField;
      return log.message(AUTH_USER_REVOKE_ROLE, AuthUserRevokeRoleRequest, revoke, header);
    }
    case 7:
      return grant(log, random, role, header);
    default: {
      const { AUTH_USER_GRANT_ROLE } = RequestField;
      const given = { user: name, role };
      return log.message(AUTH_USER_GRANT_ROLE, AuthUserGrantRoleRequest, given, header);
    }
  }
}

function authenticate(log: LogWriter, name: string, header: Partial<RequestHeader>): Entry {
  const request = { name, simpleToken: 'abcdefghijklmnop' };
  return log.message(RequestField.AUTHENTICATE, InternalAuthenticateRequest, request, header);
}

function grant(
  log: LogWriter,
  random: Random,
  name: string,
  header: Partial<RequestHeader>,
): Entry {
  const key = encodeUtf8(`k${random.below(8)}`);
  const rangeEnd = random.chance(0.5) ? encodeUtf8('\0') : EMPTY_BYTES;
  const request = { name, perm: { permType: random.below(3), key, rangeEnd } };
  const { AUTH_ROLE_GRANT_PERMISSION } = RequestField;
  return log.message(AUTH_ROLE_GRANT_PERMISSION, AuthRoleGrantPermissionRequest, request, header);
}
