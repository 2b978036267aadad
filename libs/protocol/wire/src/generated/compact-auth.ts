// Generated from libs/protocol/wire/proto by tools/codegen. Do not edit; run it again.
import { type Compact, compact } from '../protobuf/compact.js';

/** `authpb.Permission.Type`. Unknown values are kept, hence any number. */
export const PermissionType = {
  READ: 0,
  WRITE: 1,
  READWRITE: 2,
} as const;
export type PermissionType = number;

export const UserAddOptions: Compact = /* @__PURE__ */ compact('noPassword:o1');
export const User: Compact = /* @__PURE__ */ compact('name:b1 password:b2 roles:s*3 options:m4', () => [UserAddOptions]);
export const Permission: Compact = /* @__PURE__ */ compact('permType:i1 key:b2 rangeEnd:b3');
export const Role: Compact = /* @__PURE__ */ compact('name:b1 keyPermission:m*2', () => [Permission]);
