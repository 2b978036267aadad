/** `-w simple`: the default format, which most scripts parse. */
import { decodeUtf8, equalBytes, hexId, prefixRangeEnd } from '@conclave/base';
import {
  type AlarmMember,
  AlarmResponse,
  AuthRoleAddResponse,
  AuthRoleDeleteResponse,
  AuthRoleGetResponse,
  AuthRoleGrantPermissionResponse,
  AuthRoleListResponse,
  AuthRoleRevokePermissionResponse,
  AuthStatusResponse,
  AuthUserAddResponse,
  AuthUserChangePasswordResponse,
  AuthUserDeleteResponse,
  AuthUserGetResponse,
  AuthUserGrantRoleResponse,
  AuthUserListResponse,
  AuthUserRevokeRoleResponse,
  DeleteRangeResponse,
  DowngradeResponse,
  EventType,
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseRevokeResponse,
  LeaseTimeToLiveResponse,
  MemberAddResponse,
  MemberListResponse,
  MemberPromoteResponse,
  MemberRemoveResponse,
  MemberUpdateResponse,
  MoveLeaderResponse,
  type Permission,
  PermissionType,
  PutResponse,
  RangeResponse,
  type ResponseHeader,
  TxnResponse,
  WatchResponse,
} from '@conclave/wire';
import { enumName } from './enum-name.js';
import { memberCells } from './member-cells.js';
import { type Page, type Writer, type Writers, on, writeOperation } from './print-buffer.js';

/** Pads a lease ID as etcdctl does. */
export function leaseText(id: bigint): string {
  return hexId(id).padStart(16, '0');
}

const range: Writer<RangeResponse> = ({ kvs }, page) => {
  for (const kv of kvs) page.pair(kv);
};

const put: Writer<PutResponse> = ({ prevKv }, page) => {
  page.line('OK');
  if (prevKv !== null) page.pair(prevKv);
};

const deleted: Writer<DeleteRangeResponse> = (answer, page) => {
  page.line(String(answer.deleted));
  for (const kv of answer.prevKvs) page.pair(kv);
};

const txn: Writer<TxnResponse> = ({ succeeded, responses }, page) => {
  page.line(succeeded ? 'SUCCESS' : 'FAILURE');
  for (const one of responses) {
    page.line('');
    writeOperation(one, SIMPLE, page);
  }
};

const watch: Writer<WatchResponse> = ({ events }, page) => {
  for (const { type, kv, prevKv } of events) {
    page.line(type === EventType.PUT ? 'PUT' : 'DELETE');
    if (prevKv !== null) page.pair(prevKv);
    page.pair(kv);
  }
};

const timeToLive: Writer<LeaseTimeToLiveResponse> = ({ ID, TTL, grantedTTL, keys }, page) => {
  const lease = `lease ${leaseText(ID)}`;
  if (grantedTTL === 0 && TTL === -1) return page.line(`${lease} already expired`);
  page.raw(`${lease} granted with TTL(${grantedTTL}s), remaining(${TTL}s)`);
  if (page.asked.withKeys === true) {
    page.raw(', attached keys([');
    for (const [i, key] of keys.entries()) {
      if (i > 0) page.raw(' ');
      page.raw(key);
    }
    page.raw('])');
  }
  page.line('');
};

/** `Member ID added to cluster CID`, padded as etcdctl pads. */
export function doneText(id: bigint, what: string, header: ResponseHeader | null): string {
  return `Member ${hexId(id).padStart(16)} ${what} cluster ${hexId(header?.clusterId ?? 0n).padStart(16)}`;
}

function memberLine(what: string): Writer<{ readonly header: ResponseHeader | null }> {
  return ({ header }, page) => page.line(doneText(page.asked.id ?? 0n, what, header));
}

const role: Writer<AuthRoleGetResponse> = ({ perm }, page) => {
  const { role: name = '' } = page.asked;
  // The root role has full access without any permissions.
  const isAll = name === 'root' && perm.length === 0;
  const write = (head: string, type: PermissionType): void => {
    page.line(head);
    if (isAll) page.line('\t[, <open ended>');
    for (const one of perm) {
      const isMeant = one.permType === type || one.permType === PermissionType.READWRITE;
      if (isMeant) page.line(`\t${permittedText(one)}`);
    }
  };
  page.line(`Role ${name}`);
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

function said(text: (asked: Page['asked']) => string): Writer<unknown> {
  return (_answer, page) => page.line(text(page.asked));
}

function names(of: readonly string[], page: Page): void {
  for (const name of of) page.line(name);
}

export const SIMPLE: Writers = new Map([
  on(RangeResponse, range),
  on(PutResponse, put),
  on(DeleteRangeResponse, deleted),
  on(TxnResponse, txn),
  on(WatchResponse, watch),
  on(LeaseGrantResponse, ({ ID, TTL }, page) =>
    page.line(`lease ${leaseText(ID)} granted with TTL(${TTL}s)`),
  ),
  on(
    LeaseRevokeResponse,
    said(({ id = 0n }) => `lease ${leaseText(id)} revoked`),
  ),
  on(LeaseKeepAliveResponse, ({ ID, TTL }, page) =>
    page.line(`lease ${leaseText(ID)} keepalived with TTL(${TTL})`),
  ),
  on(LeaseTimeToLiveResponse, timeToLive),
  on(LeaseLeasesResponse, ({ leases }, page) => {
    page.line(`found ${leases.length} leases`);
    for (const { ID } of leases) page.line(leaseText(ID));
  }),
  on(MemberListResponse, ({ members }, page) => {
    for (const member of members) page.line(memberCells(member).join(', '));
  }),
  on(MemberAddResponse, ({ header, member }, page) => {
    const how = member?.isLearner === true ? 'added as learner to' : 'added to';
    page.line(doneText(member?.ID ?? 0n, how, header));
  }),
  on(MemberRemoveResponse, memberLine('removed from')),
  on(MemberUpdateResponse, memberLine('updated in')),
  on(MemberPromoteResponse, memberLine('promoted in')),
  on(
    MoveLeaderResponse,
    said(
      ({ leader = 0n, id = 0n }) => `Leadership transferred from ${hexId(leader)} to ${hexId(id)}`,
    ),
  ),
  on(AlarmResponse, ({ alarms }, page) => names(alarms.map(alarmText), page)),
  on(DowngradeResponse, ({ version }, page) => {
    const what = page.asked.action ?? 'validate';
    page.line(`Downgrade ${what} success, cluster version ${version}`);
  }),
  on(AuthStatusResponse, ({ enabled, authRevision }, page) => {
    page.line(`Authentication Status: ${enabled}`);
    page.line(`AuthRevision: ${authRevision}`);
  }),
  on(
    AuthRoleAddResponse,
    said((asked) => `Role ${asked.role} created`),
  ),
  on(
    AuthRoleDeleteResponse,
    said((asked) => `Role ${asked.role} deleted`),
  ),
  on(AuthRoleGetResponse, role),
  on(AuthRoleListResponse, ({ roles }, page) => names(roles, page)),
  on(
    AuthRoleGrantPermissionResponse,
    said((asked) => `Role ${asked.role} updated`),
  ),
  on(
    AuthRoleRevokePermissionResponse,
    said((asked) => `Permission of ${asked.keys} is revoked from role ${asked.role}`),
  ),
  on(
    AuthUserAddResponse,
    said(({ user }) => `User ${user} created`),
  ),
  on(
    AuthUserDeleteResponse,
    said(({ user }) => `User ${user} deleted`),
  ),
  on(AuthUserGetResponse, ({ roles }, page) => {
    page.line(`User: ${page.asked.user}`);
    page.line(['Roles:', ...roles].join(' '));
  }),
  on(AuthUserListResponse, ({ users }, page) => names(users, page)),
  on(
    AuthUserChangePasswordResponse,
    said(() => 'Password updated'),
  ),
  on(
    AuthUserGrantRoleResponse,
    said((asked) => `Role ${asked.role} is granted to user ${asked.user}`),
  ),
  on(
    AuthUserRevokeRoleResponse,
    said((asked) => `Role ${asked.role} is revoked from user ${asked.user}`),
  ),
]);
