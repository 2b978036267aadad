import {
  isRepeatable,
  METHODS,
  METHOD_ROWS,
  METHOD_ROWS_BY_PATH,
  type MethodRow,
} from './index.js';

test('every method of every service has one row', () => {
  expect(METHOD_ROWS.map((row) => row.path).sort()).toEqual(METHODS.map((of) => of.path).sort());
  expect(METHOD_ROWS_BY_PATH.size).toBe(METHOD_ROWS.length);
});

test.each(METHOD_ROWS)('$path is carried as its messages go', (row) => {
  const { shape, kind, repeat } = row.rule;
  const isStream = { unary: '', 'server-stream': 's', watch: 'cs', keepalive: 'cs' }[shape];
  expect(isStream).toBe(`${row.clientStreaming ? 'c' : ''}${row.serverStreaming ? 's' : ''}`);
  // Who may repeat a write needs a reason, and a read none.
  if (kind !== 'write') expect(repeat).toBe('always');
});

test.each(METHOD_ROWS)('$path is repeated as its row says, by its name alone', (row) => {
  const { service, name } = row;
  expect(isRepeatable({ service, name })).toBe(row.rule.repeat === 'always');
});

function paths(choose: (row: MethodRow) => boolean): string[] {
  return METHOD_ROWS.filter(choose).map((row) => row.path);
}

test('what is open to everybody, and what no client may call, is this and no more', () => {
  expect(paths((row) => row.right === 'open')).toEqual([
    '/etcdserverpb.Auth/Authenticate',
    '/grpc.health.v1.Health/Check',
    '/grpc.health.v1.Health/List',
    '/grpc.health.v1.Health/Watch',
  ]);
  expect(paths((row) => row.right === 'optional')).toEqual(['/etcdserverpb.Auth/AuthStatus']);
  expect(paths((row) => row.right === 'inside')).toEqual([
    '/conclave.Changes/Since',
    '/conclave.Session/Open',
    '/conclave.Session/Close',
    '/conclave.Tokens/Renew',
    '/conclave.Tokens/Fetch',
  ]);
});

test('a write needs more than a name, but for a lease, which holds no key yet', () => {
  const weak = paths((row) => row.rule.kind === 'write' && row.right === 'user');
  expect(weak).toEqual(['/etcdserverpb.Lease/LeaseGrant']);
});
