import {
  isIdempotent,
  METHODS,
  METHOD_ROWS,
  METHOD_ROWS_BY_PATH,
  type MethodRow,
} from './index.js';

test('every method of every service has one row', () => {
  expect(METHOD_ROWS.map((row) => row.path).sort()).toEqual(METHODS.map((of) => of.path).sort());
  expect(METHOD_ROWS_BY_PATH.size).toBe(METHOD_ROWS.length);
});

test.each(METHOD_ROWS)('the shape of $path matches its streaming flags', (row) => {
  const { shape, kind, repeat } = row.rule;
  const isStream = { unary: '', 'server-stream': 's', watch: 'cs', keepalive: 'cs' }[shape];
  expect(isStream).toBe(`${row.clientStreaming ? 'c' : ''}${row.serverStreaming ? 's' : ''}`);
  // Only writes can be unsafe to retry.
  if (kind !== 'write') expect(repeat).toBe('always');
});

test.each(METHOD_ROWS)('isRepeatable agrees with the row of $path', (row) => {
  const { service, name } = row;
  expect(isIdempotent({ service, name })).toBe(row.rule.repeat === 'always');
});

function paths(choose: (row: MethodRow) => boolean): string[] {
  return METHOD_ROWS.filter(choose).map((row) => row.path);
}

test('only the expected methods are public or internal', () => {
  expect(paths((row) => row.permission === 'open')).toEqual([
    '/etcdserverpb.Auth/Authenticate',
    '/grpc.health.v1.Health/Check',
    '/grpc.health.v1.Health/List',
    '/grpc.health.v1.Health/Watch',
  ]);
  expect(paths((row) => row.permission === 'optional')).toEqual(['/etcdserverpb.Auth/AuthStatus']);
  expect(paths((row) => row.permission === 'internal')).toEqual([
    '/conclave.Changes/Since',
    '/conclave.Session/Open',
    '/conclave.Session/Close',
    '/conclave.Tokens/Renew',
    '/conclave.Tokens/Fetch',
  ]);
});

test('LeaseGrant is the only write that any user may perform', () => {
  const weak = paths((row) => row.rule.kind === 'write' && row.permission === 'user');
  expect(weak).toEqual(['/etcdserverpb.Lease/LeaseGrant']);
});
