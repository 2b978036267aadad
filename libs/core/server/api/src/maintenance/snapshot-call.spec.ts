import { EMPTY_BYTES, Status } from '@conclave/base';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { AuthService, MaintenanceService, SnapshotResponse } from '@conclave/wire';
import type { BackupSource } from '../options.js';
import { Bench } from '../testing/bench.js';

/** The lengths need one, two and three bytes as varints. */
const CHUNKS = [127, 128, 32_768].map((length) => new Uint8Array(length).fill(length % 251));
const SHA256 = new Uint8Array(32).fill(9);

const SOURCE: BackupSource = {
  open: (_position, done) => {
    const chunks = [...CHUNKS];
    const reading = {
      bytes: 33_023,
      offset: 0,
      sha256: SHA256,
      read: (read: (failure: null, bytes: Uint8Array | null) => void): void => {
        const chunk = chunks.shift() ?? null;
        reading.offset += chunk?.length ?? 0;
        read(null, chunk);
      },
    };
    done(null, reading);
    return () => undefined;
  },
  close: () => undefined,
};

test('streams the chunks and the checksum, and waits for flow-control credit', () => {
  const bench = new Bench({}, null, SOURCE);
  bench.replica.raiseFeature(FEATURE_SUPPORTED);
  jest.spyOn(bench.replica.machine, 'clusterVersion', 'get').mockReturnValue('3.7.0');
  const call = bench.open(MaintenanceService.snapshot.path);
  call.credit = 2;
  bench.send(call, EMPTY_BYTES);
  expect(call.messages).toHaveLength(2);

  call.credit = 10;
  call.events?.drained();
  const expected = [...CHUNKS, SHA256].map((blob, i) => {
    const remainingBytes = [32_896, 32_768][i] ?? 0;
    return SnapshotResponse.encode({ header: null, remainingBytes, blob, version: '3.7.0' });
  });
  expect(call.messages).toEqual(expected);
  expect(call.ended?.code).toBe(Status.OK);
});

test.each([
  { name: 'root', code: Status.UNAUTHENTICATED },
  { name: 'ann', code: Status.OK },
])("after a change of $name's password, root's download ends with $code", ({ name, code }) => {
  const bench = new Bench({}, null, SOURCE);
  bench.replica.raiseFeature(FEATURE_SUPPORTED);
  for (const user of ['root', 'ann'])
    bench.ok(AuthService.userAdd.path, { name: user, password: 'old' });
  bench.ok(AuthService.userGrantRole.path, { user: 'root', role: 'root' });
  bench.ok(AuthService.authEnable.path);
  const { token } = bench.ok(AuthService.authenticate.path, { name: 'root', password: 'old' });
  const root = new Map([['token', token]]);
  const call = bench.open(MaintenanceService.snapshot.path, root);
  call.credit = 1;
  bench.send(call, EMPTY_BYTES);
  bench.ok(AuthService.userChangePassword.path, { name, password: 'new' }, root);
  call.credit = 10;
  call.events?.drained();
  expect(call.ended?.code).toBe(code);
});
