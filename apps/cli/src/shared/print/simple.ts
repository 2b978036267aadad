/** `-w simple`: the default format, which most scripts parse. */
import { decodeUtf8, equalBytes, hexId, prefixRangeEnd } from '@conclave/base';
import {
  type AlarmMember,
  AlarmResponse,
  AuthRoleGetResponse,
  AuthRoleListResponse,
  AuthService,
  AuthStatusResponse,
  AuthUserGetResponse,
  AuthUserListResponse,
  type Codec,
  DeleteRangeResponse,
  DowngradeResponse,
  EventType,
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseService,
  LeaseTimeToLiveResponse,
  MaintenanceService,
  MemberAddResponse,
  MemberListResponse,
  MemberPromoteResponse,
  MemberRemoveResponse,
  MemberUpdateResponse,
  type Permission,
  PermissionType,
  PutResponse,
  RangeResponse,
  type ResponseHeader,
  TxnResponse,
  WatchResponse,
} from '@conclave/wire';
import { enumName } from './go-format.js';
import {
  type PrintBuffer,
  type PrintDetails,
  type Writer,
  type Writers,
  on,
  writeOperation,
} from './print-buffer.js';
import { memberCells } from './table.js';

/** Pads a lease ID as etcdctl does. */
export function leaseText(id: bigint): string {
  return hexId(id).padStart(16, '0');
}

const range: Writer<RangeResponse> = ({ kvs }, buffer) => {
  for (const kv of kvs) buffer.pair(kv);
};

const put: Writer<PutResponse> = ({ prevKv }, buffer) => {
  buffer.line('OK');
  if (prevKv !== null) buffer.pair(prevKv);
};

const deleted: Writer<DeleteRangeResponse> = (response, buffer) => {
  buffer.line(String(response.deleted));
  for (const kv of response.prevKvs) buffer.pair(kv);
};

const txn: Writer<TxnResponse> = ({ succeeded, responses }, buffer) => {
  buffer.line(succeeded ? 'SUCCESS' : 'FAILURE');
  for (const one of responses) {
    buffer.line('');
    writeOperation(one, SIMPLE, buffer);
  }
};

const watch: Writer<WatchResponse> = ({ events }, buffer) => {
  for (const { type, kv, prevKv } of events) {
    buffer.line(type === EventType.PUT ? 'PUT' : 'DELETE');
    if (prevKv !== null) buffer.pair(prevKv);
    buffer.pair(kv);
  }
};

const timeToLive: Writer<LeaseTimeToLiveResponse> = ({ ID, TTL, grantedTTL, keys }, buffer) => {
  const lease = `lease ${leaseText(ID)}`;
  if (grantedTTL === 0 && TTL === -1) return buffer.line(`${lease} already expired`);
  buffer.raw(`${lease} granted with TTL(${grantedTTL}s), remaining(${TTL}s)`);
  if (buffer.details.withKeys === true) {
    buffer.raw(', attached keys([');
    for (const [i, key] of keys.entries()) {
      if (i > 0) buffer.raw(' ');
      buffer.raw(key);
    }
    buffer.raw('])');
  }
  buffer.line('');
};

/** `Member ID added to cluster CID`, padded as etcdctl pads. */
export function memberChangeText(id: bigint, what: string, header: ResponseHeader | null): string {
  return `Member ${hexId(id).padStart(16)} ${what} cluster ${hexId(header?.clusterId ?? 0n).padStart(16)}`;
}

function memberLine(what: string): Writer<{ readonly header: ResponseHeader | null }> {
  return ({ header }, buffer) =>
    buffer.line(memberChangeText(buffer.details.id ?? 0n, what, header));
}

const rolePermissions: Writer<AuthRoleGetResponse> = ({ perm }, buffer) => {
  const { role: name = '' } = buffer.details;
  // The root role has full access without any permissions.
  const isAll = name === 'root' && perm.length === 0;
  const write = (head: string, type: PermissionType): void => {
    buffer.line(head);
    if (isAll) buffer.line('\t[, <open ended>');
    for (const one of perm) {
      const applies = one.permType === type || one.permType === PermissionType.READWRITE;
      if (applies) buffer.line(`\t${permittedText(one)}`);
    }
  };
  buffer.line(`Role ${name}`);
  write('KV Read:', PermissionType.READ);
  write('KV Write:', PermissionType.WRITE);
};

function permittedText({ key, rangeEnd }: Permission): string {
  const name = decodeUtf8(key);
  if (rangeEnd.length === 0) return name;
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
  const isPrefix = key.length > 0 && equalBytes(prefixRangeEnd(key), rangeEnd);
  const end = isOpen ? '<open ended>' : `${decodeUtf8(rangeEnd)})`;
  return `[${name}, ${end}${isPrefix ? ` (prefix ${name})` : ''}`;
}

function alarmText({ memberID, alarm }: AlarmMember): string {
  const id = memberID === 0n ? '' : `memberID:${memberID} `;
  return alarm === 0 ? id : `${id}alarm:${enumName('etcdserverpb.AlarmType', alarm)} `;
}

/** For a response whose output is one line about the request. */
function line<T>(method: { response: Codec<T> }, text: (details: PrintDetails) => string) {
  return on(method.response, (_response, buffer) => buffer.line(text(buffer.details)));
}

function names(of: readonly string[], buffer: PrintBuffer): void {
  for (const name of of) buffer.line(name);
}

export const SIMPLE: Writers = new Map([
  on(RangeResponse, range),
  on(PutResponse, put),
  on(DeleteRangeResponse, deleted),
  on(TxnResponse, txn),
  on(WatchResponse, watch),
  on(LeaseGrantResponse, ({ ID, TTL }, buffer) =>
    buffer.line(`lease ${leaseText(ID)} granted with TTL(${TTL}s)`),
  ),
  line(LeaseService.leaseRevoke, ({ id = 0n }) => `lease ${leaseText(id)} revoked`),
  on(LeaseKeepAliveResponse, ({ ID, TTL }, buffer) =>
    buffer.line(`lease ${leaseText(ID)} keepalived with TTL(${TTL})`),
  ),
  on(LeaseTimeToLiveResponse, timeToLive),
  on(LeaseLeasesResponse, ({ leases }, buffer) => {
    buffer.line(`found ${leases.length} leases`);
    for (const { ID } of leases) buffer.line(leaseText(ID));
  }),
  on(MemberListResponse, ({ members }, buffer) => {
    for (const member of members) buffer.line(memberCells(member).join(', '));
  }),
  on(MemberAddResponse, ({ header, member }, buffer) => {
    const how = member?.isLearner === true ? 'added as learner to' : 'added to';
    buffer.line(memberChangeText(member?.ID ?? 0n, how, header));
  }),
  on(MemberRemoveResponse, memberLine('removed from')),
  on(MemberUpdateResponse, memberLine('updated in')),
  on(MemberPromoteResponse, memberLine('promoted in')),
  line(
    MaintenanceService.moveLeader,
    ({ leader = 0n, id = 0n }) => `Leadership transferred from ${hexId(leader)} to ${hexId(id)}`,
  ),
  on(AlarmResponse, ({ alarms }, buffer) => names(alarms.map(alarmText), buffer)),
  on(DowngradeResponse, ({ version }, buffer) => {
    const what = buffer.details.action ?? 'validate';
    buffer.line(`Downgrade ${what} success, cluster version ${version}`);
  }),
  on(AuthStatusResponse, ({ enabled, authRevision }, buffer) => {
    buffer.line(`Authentication Status: ${enabled}`);
    buffer.line(`AuthRevision: ${authRevision}`);
  }),
  line(AuthService.roleAdd, ({ role }) => `Role ${role} created`),
  line(AuthService.roleDelete, ({ role }) => `Role ${role} deleted`),
  on(AuthRoleGetResponse, rolePermissions),
  on(AuthRoleListResponse, ({ roles }, buffer) => names(roles, buffer)),
  line(AuthService.roleGrantPermission, ({ role }) => `Role ${role} updated`),
  line(
    AuthService.roleRevokePermission,
    ({ keys, role }) => `Permission of ${keys} is revoked from role ${role}`,
  ),
  line(AuthService.userAdd, ({ user }) => `User ${user} created`),
  line(AuthService.userDelete, ({ user }) => `User ${user} deleted`),
  on(AuthUserGetResponse, ({ roles }, buffer) => {
    buffer.line(`User: ${buffer.details.user}`);
    buffer.line(['Roles:', ...roles].join(' '));
  }),
  on(AuthUserListResponse, ({ users }, buffer) => names(users, buffer)),
  line(AuthService.userChangePassword, () => 'Password updated'),
  line(AuthService.userGrantRole, ({ role, user }) => `Role ${role} is granted to user ${user}`),
  line(AuthService.userRevokeRole, ({ role, user }) => `Role ${role} is revoked from user ${user}`),
]);
