/** The changes that a log entry can make to the auth store. They are etcd's requests. */
import type {
  AuthRoleAddRequest,
  AuthRoleDeleteRequest,
  AuthRoleGrantPermissionRequest,
  AuthRoleRevokePermissionRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  AuthUserDeleteRequest,
  AuthUserGrantRoleRequest,
  AuthUserRevokeRoleRequest,
} from '@conclave/wire';

/** Passwords arrive as base64-encoded hashes. The clear-text field is ignored. */
export type AuthChange =
  | { readonly type: 'enable' }
  | { readonly type: 'disable' }
  | { readonly type: 'user-add'; readonly request: AuthUserAddRequest }
  | { readonly type: 'user-delete'; readonly request: AuthUserDeleteRequest }
  | { readonly type: 'user-change-password'; readonly request: AuthUserChangePasswordRequest }
  | { readonly type: 'user-grant-role'; readonly request: AuthUserGrantRoleRequest }
  | { readonly type: 'user-revoke-role'; readonly request: AuthUserRevokeRoleRequest }
  | { readonly type: 'role-add'; readonly request: AuthRoleAddRequest }
  | { readonly type: 'role-delete'; readonly request: AuthRoleDeleteRequest }
  | { readonly type: 'role-grant-permission'; readonly request: AuthRoleGrantPermissionRequest }
  | { readonly type: 'role-revoke-permission'; readonly request: AuthRoleRevokePermissionRequest };
