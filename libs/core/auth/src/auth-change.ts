/** What the log can ask of the auth store: etcd's own requests. */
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

/** Passwords come as the base64 of their hash; one in clear text is never looked at. */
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
