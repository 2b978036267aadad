/** `-w fields`: one `"Name" : value` per line, with strings quoted as in Go. */
import { hexId } from '@conclave/base';
import {
  AlarmResponse,
  AuthRoleAddResponse,
  AuthRoleDeleteResponse,
  AuthRoleGetResponse,
  AuthRoleGrantPermissionResponse,
  AuthRoleListResponse,
  AuthRoleRevokePermissionResponse,
  AuthUserAddResponse,
  AuthUserChangePasswordResponse,
  AuthUserDeleteResponse,
  AuthUserGrantRoleResponse,
  AuthUserRevokeRoleResponse,
  type Codec,
  DeleteRangeResponse,
  EventType,
  type KeyValue,
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseRevokeResponse,
  LeaseTimeToLiveResponse,
  MemberListResponse,
  PutResponse,
  RangeResponse,
  type ResponseHeader,
  TxnResponse,
  WatchResponse,
} from '@conclave/wire';
import { enumName } from './enum-name.js';
import { goQuote } from './go-quote.js';
import { type Page, type Writer, type Writers, on, writeOperation } from './print-buffer.js';
import { leaseText } from './simple.js';

function field(page: Page, name: string, value: string | number | bigint | boolean): void {
  page.line(`"${name}" : ${value}`);
}

/** For member and cluster IDs. */
function idField(page: Page, name: string, id: bigint): void {
  field(page, name, page.hex ? hexId(id) : id);
}

function leaseField(page: Page, name: string, id: bigint): void {
  field(page, name, page.hex ? leaseText(id) : id);
}

/** Responses that do not concern keys have no revision. */
export function headerFields(header: ResponseHeader | null, page: Page): void {
  idField(page, 'ClusterID', header?.clusterId ?? 0n);
  idField(page, 'MemberID', header?.memberId ?? 0n);
  const revision = header?.revision ?? 0;
  if (revision > 0) field(page, 'Revision', revision);
  field(page, 'RaftTerm', header?.raftTerm ?? 0);
}

function pair(page: Page, kv: KeyValue | null, prefix = ''): void {
  field(page, `${prefix}Key`, goQuote(kv?.key ?? ''));
  field(page, `${prefix}CreateRevision`, kv?.createRevision ?? 0);
  field(page, `${prefix}ModRevision`, kv?.modRevision ?? 0);
  field(page, `${prefix}Version`, kv?.version ?? 0);
  field(page, `${prefix}Value`, goQuote(kv?.value ?? ''));
  leaseField(page, `${prefix}Lease`, kv?.lease ?? 0n);
}

const range: Writer<RangeResponse> = ({ header, kvs, more, count }, page) => {
  headerFields(header, page);
  for (const kv of kvs) pair(page, kv);
  field(page, 'More', more);
  field(page, 'Count', count);
};

const put: Writer<PutResponse> = ({ header, prevKv }, page) => {
  headerFields(header, page);
  if (prevKv !== null) pair(page, prevKv, 'Prev');
};

const deleted: Writer<DeleteRangeResponse> = (answer, page) => {
  headerFields(answer.header, page);
  field(page, 'Deleted', answer.deleted);
  for (const kv of answer.prevKvs) pair(page, kv, 'Prev');
};

const txn: Writer<TxnResponse> = ({ header, succeeded, responses }, page) => {
  headerFields(header, page);
  field(page, 'Succeeded', succeeded);
  for (const one of responses) writeOperation(one, FIELDS, page);
};

const watch: Writer<WatchResponse> = ({ header, events }, page) => {
  headerFields(header, page);
  for (const { type, kv, prevKv } of events) {
    field(page, 'Type', type === EventType.PUT ? 'PUT' : 'DELETE');
    if (prevKv !== null) pair(page, prevKv, 'Prev');
    pair(page, kv);
  }
};

const lease: Writer<LeaseKeepAliveResponse> = ({ header, ID, TTL }, page) => {
  headerFields(header, page);
  leaseField(page, 'ID', ID);
  field(page, 'TTL', TTL);
};

const members: Writer<MemberListResponse> = (answer, page) => {
  headerFields(answer.header, page);
  for (const member of answer.members) {
    idField(page, 'ID', member.ID);
    field(page, 'Name', goQuote(member.name));
    for (const url of member.peerURLs) field(page, 'PeerURL', goQuote(url));
    for (const url of member.clientURLs) field(page, 'ClientURL', goQuote(url));
    field(page, 'IsLearner', member.isLearner);
    page.line('');
  }
};

const alarms: Writer<AlarmResponse> = (answer, page) => {
  headerFields(answer.header, page);
  for (const { memberID, alarm } of answer.alarms) {
    idField(page, 'MemberID', memberID);
    field(page, 'AlarmType', enumName('etcdserverpb.AlarmType', alarm));
    page.line('');
  }
};

const role: Writer<AuthRoleGetResponse> = ({ header, perm }, page) => {
  headerFields(header, page);
  for (const { permType, key, rangeEnd } of perm) {
    // etcdctl prints two spaces here.
    page.line(`"PermType" :  ${enumName('authpb.Permission.Type', permType)}`);
    field(page, 'Key', goQuote(key));
    field(page, 'RangeEnd', goQuote(rangeEnd));
  }
};

/** For responses that have only a header. */
function headers(
  ...codecs: readonly Codec<{ header: ResponseHeader | null }>[]
): readonly (readonly [string, Writer<never>])[] {
  return codecs.map((codec) => on(codec, ({ header }, page) => headerFields(header, page)));
}

export const FIELDS: Writers = new Map([
  on(RangeResponse, range),
  on(PutResponse, put),
  on(DeleteRangeResponse, deleted),
  on(TxnResponse, txn),
  on(WatchResponse, watch),
  on(LeaseGrantResponse, lease),
  on(LeaseKeepAliveResponse, lease),
  on(LeaseTimeToLiveResponse, (answer, page) => {
    lease(answer, page);
    field(page, 'GrantedTTL', answer.grantedTTL);
    for (const key of answer.keys) field(page, 'Key', goQuote(key));
  }),
  on(LeaseLeasesResponse, ({ header, leases }, page) => {
    headerFields(header, page);
    for (const { ID } of leases) leaseField(page, 'ID', ID);
  }),
  on(MemberListResponse, members),
  on(AlarmResponse, alarms),
  on(AuthRoleGetResponse, role),
  on(AuthRoleListResponse, ({ header, roles }, page) => {
    headerFields(header, page);
    page.line(['"Roles" :', ...roles.map(goQuote)].join(' '));
  }),
  ...headers(
    LeaseRevokeResponse,
    AuthRoleAddResponse,
    AuthRoleDeleteResponse,
    AuthRoleGrantPermissionResponse,
    AuthRoleRevokePermissionResponse,
    AuthUserAddResponse,
    AuthUserDeleteResponse,
    AuthUserChangePasswordResponse,
    AuthUserGrantRoleResponse,
    AuthUserRevokeRoleResponse,
  ),
]);
