/** `-w fields`: one `"Name" : value` per line, with strings quoted as in Go. */
import { hexId } from '@conclave/base';
import {
  AlarmResponse,
  AuthRoleGetResponse,
  AuthRoleListResponse,
  AuthService,
  type Codec,
  DeleteRangeResponse,
  EventType,
  type KeyValue,
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseService,
  LeaseTimeToLiveResponse,
  MemberListResponse,
  PutResponse,
  RangeResponse,
  type ResponseHeader,
  TxnResponse,
  WatchResponse,
} from '@conclave/wire';
import { enumName, goQuote } from './go-format.js';
import { type PrintBuffer, type Writer, type Writers, on, writeOperation } from './print-buffer.js';
import { leaseText } from './simple.js';

function field(buffer: PrintBuffer, name: string, value: string | number | bigint | boolean): void {
  buffer.line(`"${name}" : ${value}`);
}

/** For member and cluster IDs. */
function idField(buffer: PrintBuffer, name: string, id: bigint): void {
  field(buffer, name, buffer.hex ? hexId(id) : id);
}

function leaseField(buffer: PrintBuffer, name: string, id: bigint): void {
  field(buffer, name, buffer.hex ? leaseText(id) : id);
}

/** Responses that do not concern keys have no revision. */
export function headerFields(header: ResponseHeader | null, buffer: PrintBuffer): void {
  idField(buffer, 'ClusterID', header?.clusterId ?? 0n);
  idField(buffer, 'MemberID', header?.memberId ?? 0n);
  const revision = header?.revision ?? 0;
  if (revision > 0) field(buffer, 'Revision', revision);
  field(buffer, 'RaftTerm', header?.raftTerm ?? 0);
}

function pair(buffer: PrintBuffer, kv: KeyValue | null, prefix = ''): void {
  field(buffer, `${prefix}Key`, goQuote(kv?.key ?? ''));
  field(buffer, `${prefix}CreateRevision`, kv?.createRevision ?? 0);
  field(buffer, `${prefix}ModRevision`, kv?.modRevision ?? 0);
  field(buffer, `${prefix}Version`, kv?.version ?? 0);
  field(buffer, `${prefix}Value`, goQuote(kv?.value ?? ''));
  leaseField(buffer, `${prefix}Lease`, kv?.lease ?? 0n);
}

const range: Writer<RangeResponse> = ({ header, kvs, more, count }, buffer) => {
  headerFields(header, buffer);
  for (const kv of kvs) pair(buffer, kv);
  field(buffer, 'More', more);
  field(buffer, 'Count', count);
};

const put: Writer<PutResponse> = ({ header, prevKv }, buffer) => {
  headerFields(header, buffer);
  if (prevKv !== null) pair(buffer, prevKv, 'Prev');
};

const deleted: Writer<DeleteRangeResponse> = (response, buffer) => {
  headerFields(response.header, buffer);
  field(buffer, 'Deleted', response.deleted);
  for (const kv of response.prevKvs) pair(buffer, kv, 'Prev');
};

const txn: Writer<TxnResponse> = ({ header, succeeded, responses }, buffer) => {
  headerFields(header, buffer);
  field(buffer, 'Succeeded', succeeded);
  for (const one of responses) writeOperation(one, FIELDS, buffer);
};

const watch: Writer<WatchResponse> = ({ header, events }, buffer) => {
  headerFields(header, buffer);
  for (const { type, kv, prevKv } of events) {
    field(buffer, 'Type', type === EventType.PUT ? 'PUT' : 'DELETE');
    if (prevKv !== null) pair(buffer, prevKv, 'Prev');
    pair(buffer, kv);
  }
};

const lease: Writer<LeaseKeepAliveResponse> = ({ header, ID, TTL }, buffer) => {
  headerFields(header, buffer);
  leaseField(buffer, 'ID', ID);
  field(buffer, 'TTL', TTL);
};

const members: Writer<MemberListResponse> = (response, buffer) => {
  headerFields(response.header, buffer);
  for (const member of response.members) {
    idField(buffer, 'ID', member.ID);
    field(buffer, 'Name', goQuote(member.name));
    for (const url of member.peerURLs) field(buffer, 'PeerURL', goQuote(url));
    for (const url of member.clientURLs) field(buffer, 'ClientURL', goQuote(url));
    field(buffer, 'IsLearner', member.isLearner);
    buffer.line('');
  }
};

const alarms: Writer<AlarmResponse> = (response, buffer) => {
  headerFields(response.header, buffer);
  for (const { memberID, alarm } of response.alarms) {
    idField(buffer, 'MemberID', memberID);
    field(buffer, 'AlarmType', enumName('etcdserverpb.AlarmType', alarm));
    buffer.line('');
  }
};

const role: Writer<AuthRoleGetResponse> = ({ header, perm }, buffer) => {
  headerFields(header, buffer);
  for (const { permType, key, rangeEnd } of perm) {
    // etcdctl prints two spaces here.
    buffer.line(`"PermType" :  ${enumName('authpb.Permission.Type', permType)}`);
    field(buffer, 'Key', goQuote(key));
    field(buffer, 'RangeEnd', goQuote(rangeEnd));
  }
};

/** For responses that have only a header. */
function headers(...methods: readonly { response: Codec<{ header: ResponseHeader | null }> }[]) {
  return methods.map(({ response }) =>
    on(response, ({ header }, buffer) => headerFields(header, buffer)),
  );
}

export const FIELDS: Writers = new Map([
  on(RangeResponse, range),
  on(PutResponse, put),
  on(DeleteRangeResponse, deleted),
  on(TxnResponse, txn),
  on(WatchResponse, watch),
  on(LeaseGrantResponse, lease),
  on(LeaseKeepAliveResponse, lease),
  on(LeaseTimeToLiveResponse, (response, buffer) => {
    lease(response, buffer);
    field(buffer, 'GrantedTTL', response.grantedTTL);
    for (const key of response.keys) field(buffer, 'Key', goQuote(key));
  }),
  on(LeaseLeasesResponse, ({ header, leases }, buffer) => {
    headerFields(header, buffer);
    for (const { ID } of leases) leaseField(buffer, 'ID', ID);
  }),
  on(MemberListResponse, members),
  on(AlarmResponse, alarms),
  on(AuthRoleGetResponse, role),
  on(AuthRoleListResponse, ({ header, roles }, buffer) => {
    headerFields(header, buffer);
    buffer.line(['"Roles" :', ...roles.map(goQuote)].join(' '));
  }),
  ...headers(
    LeaseService.leaseRevoke,
    AuthService.roleAdd,
    AuthService.roleDelete,
    AuthService.roleGrantPermission,
    AuthService.roleRevokePermission,
    AuthService.userAdd,
    AuthService.userDelete,
    AuthService.userChangePassword,
    AuthService.userGrantRole,
    AuthService.userRevokeRole,
  ),
]);
