/** The request bodies that `api/json-gateway.spec.ts` sends to Conclave and to etcd. */

export interface Short {
  readonly status: number;
  readonly type: string;
  readonly body: string;
}

/**
 * A path below `/v3/`, a body, and the expected response if it differs from that of etcd 3.4, which
 * is then skipped.
 */
export type Row = readonly [string, string, Partial<Short>?];

export const WRONG = (text: string, code = 3): string => {
  const quoted = JSON.stringify(text);
  return `{"error":${quoted},"message":${quoted},"code":${code}}`;
};

export const nestedTxn = (depth: number): string =>
  `${'{"success":[{"request_txn":'.repeat(depth)}{}${'}]}'.repeat(depth)}`;

export const GOOD: readonly Row[] = [
  ['kv/put', '{"key":"YQ==","value":"MQ=="}'],
  ['kv/put', '{"key":"YQ==","value":"Mg==","prev_kv":true}'],
  ['kv/put', '{"key":"YQ==","value":"Mw==","prevKv":true}'],
  ['kv/range', '{"key":"YQ=="}'],
  ['kv/range', '{"key":"bm9uZQ=="}'],
  [
    'kv/range',
    '{"key":"YQ==","range_end":"eg==","limit":"2","sort_order":"DESCEND","sort_target":"MOD"}',
  ],
  ['kv/range', '{"key":"YQ==","rangeEnd":"eg==","countOnly":true}'],
  ['kv/range', '{"key":"YQ==","revision":2}'],
  ['kv/range', '{"key":[97]}'],
  ['kv/range', '{"key":"YQ==","limit":" 1 ","sort_order":1,"unknown":{"x":[1,2,{}]}}'],
  ['kv/range', '{"key":"YQ==","limit":"null","sort_order":null}'],
  ['kv/range', '{"key":"YQ=="} trailing'],
  ['kv/range', '{"key":"YQ=="}}}'],
  ['kv/range', '{"key":"YQ==","key":"Yg=="}'],
  ['kv/range', '{"key":"Y\\nQ=="}'],
  ['kv/range', '{"key":"YR=="}'],
  ['kv/range', '{"key":"Y\\u0051=="}'],
  ['kv/txn', '{}'],
  ['kv/txn', ''],
  ['kv/txn', 'null'],
  [
    'kv/txn',
    '{"compare":[{"key":"YQ==","target":"VERSION","version":"3"},{"key":"YQ==","target":3,"value":"Mw=="}],' +
      '"success":[{"request_put":{"key":"dA==","value":"MQ=="}},{"requestRange":{"key":"dA=="}},' +
      '{"request_delete_range":{"key":"dA=="}},{"request_txn":{"success":[{"request_range":{"key":"YQ=="}}]}}]}',
  ],
  [
    'kv/txn',
    '{"compare":[{"key":"YQ==","target":"CREATE","create_revision":"0"}],"failure":[{"request_range":{"key":"YQ=="}}]}',
  ],
  [
    'kv/txn',
    '{"compare":[{"key":"YQ==","result":"NOT_EQUAL","target":"MOD","mod_revision":null}]}',
  ],
  ['kv/deleterange', '{"key":"YQ==","prev_kv":true}'],
  ['kv/deleterange', '{"key":"YQ=="}'],
  ['kv/compaction', '{"revision":"3"}'],
  ['lease/grant', '{"TTL":"100","ID":1234}'],
  ['lease/grant', '{"TTL":100,"ID":"1235"}'],
  ['kv/put', '{"key":"bA==","lease":"1234"}'],
  ['lease/timetolive', '{"ID":1234,"keys":true}'],
  ['kv/lease/timetolive', '{"ID":"1234"}'],
  ['lease/timetolive', '{"ID":777}'],
  ['lease/revoke', '{"ID":1235}'],
  ['lease/leases', ''],
  ['kv/lease/leases', '{}'],
  ['kv/lease/revoke', '{"ID":1234}'],
  // This lease expires within seconds, so no later row may depend on it.
  ['lease/grant', '{"TTL":1,"ID":"1236"}'],
  ['lease/grant', '{"TTL":100,"ID":51}'],
  ['lock/lock', '{"name":"bG9jaw==","lease":51}'],
  ['lock/unlock', '{"key":"bG9jay8zMw=="}'],
  ['election/campaign', '{"name":"ZQ==","lease":51,"value":"PD4="}'],
  ['election/leader', '{"name":"ZQ=="}'],
  [
    'election/proclaim',
    '{"leader":{"name":"ZQ==","key":"ZS8zMw==","rev":"13","lease":"51"},"value":"Mg=="}',
  ],
  ['election/resign', '{"leader":{"name":"ZQ==","key":"ZS8zMw==","rev":"13","lease":"51"}}'],
  // Up to etcd 3.5, this response has no header.
  ['maintenance/alarm', '{"action":"GET","alarm":"CORRUPT"}', { status: 200 }],
  ['maintenance/alarm', '{"action":0}', { status: 200 }],
  ['maintenance/defragment', ''],
];

export const BAD: readonly Row[] = [
  ['kv/range', ''],
  ['kv/range', '   '],
  ['kv/range', 'null'],
  ['kv/range', '{'],
  ['kv/range', '{"key"'],
  ['kv/range', '{"key":"YQ==" "x"'],
  ['kv/range', '{"key":tru3}'],
  ['kv/range', '{"key":"\\x"}'],
  ['kv/range', '{"key":"\u0001"}'],
  ['kv/range', '{"key":01}'],
  ['kv/range', '[]'],
  ['kv/range', '"x"'],
  ['kv/range', '5'],
  ['kv/range', '\u00e9'],
  ['kv/range', '{"key":"YQ==YQ=="}'],
  ['kv/range', '{"key":"Y\\nQ="}'],
  ['kv/range', '{"key":1}'],
  ['kv/range', '{"key":{}}'],
  ['kv/range', '{"key":true}'],
  ['kv/range', '{"key":[97,300]}'],
  ['kv/range', '{"key":["a"]}'],
  ['kv/range', '{"key":[1.5]}'],
  ['kv/range', '{"key":[[]]}'],
  ['kv/range', '{"limit":"x"}'],
  ['kv/range', '{"limit":""}'],
  ['kv/range', '{"limit":"1 2"}'],
  ['kv/range', '{"limit":"\\""}'],
  ['kv/range', '{"limit":1.5}'],
  ['kv/range', '{"limit":"9223372036854775808"}'],
  ['kv/range', `{"limit":${'9'.repeat(300)}}`],
  ['kv/range', '{"limit":true}'],
  ['kv/range', '{"limit":{}}'],
  ['kv/range', '{"limit":[1]}'],
  ['kv/range', '{"serializable":"true"}'],
  ['kv/range', '{"serializable":1}'],
  ['kv/range', '{"sort_order":1.5}'],
  ['kv/range', '{"sort_order":99999999999}'],
  ['kv/range', '{"sort_order":["NONE"]}'],
  ['kv/range', '{"key":"YQ==","revision":"99999"}'],
  ['kv/range', '{"key":"YQ==","revision":"1"}'],
  ['kv/put', '{}'],
  ['kv/put', '{"key":"YQ==","lease":"-9223372036854775808"}'],
  ['kv/put', '{"key":"YQ==","lease":9223372036854775807}'],
  ['kv/txn', '{"success":{}}'],
  ['kv/txn', '{"success":[{}]}'],
  ['kv/txn', '{"success":[1]}'],
  ['kv/txn', '{"success":[{"request_put":null}]}'],
  // etcd 3.4 drops the connection.
  [
    'kv/txn',
    '{"success":[null]}',
    { status: 400, body: WRONG('null is not a valid element of success') },
  ],
  ['kv/txn', nestedTxn(200)],
  ['kv/txn', nestedTxn(3000), { status: 400, body: WRONG('messages nested too deeply') }],
  ['kv/txn', `{"x":${'['.repeat(9998)}${']'.repeat(9998)}}`],
  ['kv/txn', `{"x":${'['.repeat(10001)}${']'.repeat(10001)}}`],
  ['kv/compaction', '{"revision":"9999"}'],
  ['lease/grant', '{"TTL":100,"ID":51}'],
  ['lease/grant', '{"TTL":"9000000001"}'],
  ['lease/revoke', '{"ID":77}'],
  ['lock/lock', '{"name":5}'],
  ['election/leader', '{"name":"bm9ib2R5"}'],
  ['election/resign', '{}'],
  ['election/campaign', '{"name":"ZQ==","lease":"99"}'],
  ['cluster/member/add', '{"peerURLs":["http://x:1",2]}'],
  ['cluster/member/add', '{"peerURLs":"http://x:1"}'],
  ['cluster/member/add', '{"peerURLs":[null]}'],
  ['cluster/member/remove', '{"ID":"-1"}'],
  ['cluster/member/remove', '{"ID":18446744073709551615}'],
  ['cluster/member/remove', '{"ID":18446744073709551616}'],
  ['cluster/member/remove', '{"id":5}'],
  ['cluster/member/update', '{"ID":5,"peerURLs":["http://127.0.0.1:1"]}'],
  ['cluster/member/promote', '{"ID":5}'],
  ['maintenance/transfer-leadership', '{"targetID":"1"}'],
  ['auth/authenticate', '{"name":"a","password":"b"}'],
  ['auth/user/add', '{"name":1}'],
  ['maintenance/snapshot', '{'],
  ['election/observe', '{"name":5}'],
  ['watch', '{'],
  ['watch', '[]'],
  ['watch', '{"create_request":5}'],
  ['lease/keepalive', '{"ID":"x"}'],
];

/** Bodies that etcd accepts only since 3.6, each with an equivalent that 3.4 accepts. */
export const SINCE_3_6: readonly (readonly [string, string, string])[] = [
  ['kv/range', '{"key":"YQ"}', '{"key":[97]}'],
  ['kv/range', '{"key":"bmU","range_end":"bm__"}', '{"key":"bmU=","range_end":"bm//"}'],
  [
    'kv/range',
    '{"key":"AA","range_end":"AA","limit":2.0}',
    '{"key":"AA==","range_end":"AA==","limit":2}',
  ],
  ['kv/range', '{"key":"YQ==","revision":"1e1"}', '{"key":"YQ==","revision":10}'],
  ['kv/range', '{"key":"YQ==","sort_target":"FOO"}', '{"key":"YQ=="}'],
  ['kv/range', '{"key":"YQ==","sort_order":"\\u0041SCEND"}', '{"key":"YQ==","sort_order":1}'],
  ['kv/put', '{"key":"YQ==","lease":1.0}', '{"key":"YQ==","lease":1}'],
  ['kv/txn', '{"compare":[{"key":"YQ==","target":"BAD"}]}', '{"compare":[{"key":"YQ=="}]}'],
  ['maintenance/alarm', '{"action":"GETX"}', '{}'],
];
