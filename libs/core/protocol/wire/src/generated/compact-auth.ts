// Generated from libs/core/protocol/wire/proto by `npm run generate`. Do not edit.
import {
  type Codec,
} from '../protobuf/codec.js';
import {
  compact,
} from '../protobuf/compact.js';

/** `authpb.Permission.Type`. Unknown values are kept, hence any number. */
export const PermissionType = {
  READ: 0,
  WRITE: 1,
  READWRITE: 2,
} as const;
export type PermissionType = number;

export const UserAddOptions: Codec<object> = /* @__PURE__ */ compact('noPassword:o1');
export const User: Codec<object> = /* @__PURE__ */ compact('name:b1 password:b2 roles:s*3 options:m4', () => [UserAddOptions]);
export const Permission: Codec<object> = /* @__PURE__ */ compact('permType:i1 key:b2 rangeEnd:b3');
export const Role: Codec<object> = /* @__PURE__ */ compact('name:b1 keyPermission:m*2', () => [Permission]);
