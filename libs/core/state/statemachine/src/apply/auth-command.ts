/** Decodes etcd's requests that change users and roles. */
import type { AuthChange } from '@conclave/auth';
import {
  AuthRoleAddRequest,
  AuthRoleDeleteRequest,
  AuthRoleGrantPermissionRequest,
  AuthRoleRevokePermissionRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  AuthUserDeleteRequest,
  AuthUserGrantRoleRequest,
  AuthUserRevokeRoleRequest,
  RequestField,
} from '@conclave/wire';

/** Returns null if the field is not an auth change. Throws DecodeError. */
export function decodeAuthChange(field: number, body: Uint8Array): AuthChange | null {
  switch (field) {
    case RequestField.AUTH_ENABLE:
      return { type: 'enable' };
    case RequestField.AUTH_DISABLE:
      return { type: 'disable' };
    case RequestField.AUTH_USER_ADD:
      return { type: 'user-add', request: AuthUserAddRequest.decode(body) };
    case RequestField.AUTH_USER_DELETE:
      return { type: 'user-delete', request: AuthUserDeleteRequest.decode(body) };
    case RequestField.AUTH_USER_CHANGE_PASSWORD: {
      const request = AuthUserChangePasswordRequest.decode(body);
      return { type: 'user-change-password', request };
    }
    case RequestField.AUTH_USER_GRANT_ROLE:
      return { type: 'user-grant-role', request: AuthUserGrantRoleRequest.decode(body) };
    case RequestField.AUTH_USER_REVOKE_ROLE:
      return { type: 'user-revoke-role', request: AuthUserRevokeRoleRequest.decode(body) };
    case RequestField.AUTH_ROLE_ADD:
      return { type: 'role-add', request: AuthRoleAddRequest.decode(body) };
    case RequestField.AUTH_ROLE_DELETE:
      return { type: 'role-delete', request: AuthRoleDeleteRequest.decode(body) };
    case RequestField.AUTH_ROLE_GRANT_PERMISSION: {
      const request = AuthRoleGrantPermissionRequest.decode(body);
      return { type: 'role-grant-permission', request };
    }
    case RequestField.AUTH_ROLE_REVOKE_PERMISSION: {
      const request = AuthRoleRevokePermissionRequest.decode(body);
      return { type: 'role-revoke-permission', request };
    }
    default:
      return null;
  }
}
