/**
 * These tests build etcd data directories, and check the state after the WAL is replayed onto the
 * database.
 */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type EngineRow, crc32c, decodeUtf8, encodeUtf8 } from '@conclave/base';
import { KvStore } from '@conclave/mvcc';
import { MemoryEngine } from '@conclave/testkit';
import {
  AlarmAction,
  AlarmMember,
  AlarmRequest,
  AlarmType,
  AuthUserAddRequest,
  EtcdSnapFile,
  EtcdSnapshot,
  KeyValue,
  PutRequest,
  RangeRequest,
  RangeResponse,
  RequestField,
  RequestHeader,
  User,
  encodeInternalRaftRequest,
} from '@conclave/wire';
import { NO_PROGRESS } from '../progress-reporter.js';
import { EtcdDirectoryState } from './directory-state.js';
import { WalWriter } from '../testing/wal-writer.js';
import { numberBytes, textRow, writeDatabase } from '../testing/write-database.js';

const SCHEDULER = { yieldTo: (task: () => void): void => void setImmediate(task) };
const BAR = NO_PROGRESS;
const USERS = 'u'.charCodeAt(0);

const root = fs.mkdtempSync(join(tmpdir(), 'etcd-state-'));
let dataDir = '';
let created = 0;

beforeEach(() => {
  dataDir = join(root, String(created++));
  fs.mkdirSync(join(dataDir, 'member', 'snap'), { recursive: true });
});
afterAll(() => fs.rmSync(root, { recursive: true }));

const snap = (name: string): string => join(dataDir, 'member', 'snap', name);
const log = (): WalWriter => new WalWriter(join(dataDir, 'member', 'wal'));
const member = textRow('1', encodeUtf8('{"id":1,"peerURLs":["http://h:1"]}'));

/** Writes a database with the key `a` at revision 2, and with `index` as its last applied entry. */
function database(
  file: string,
  index: number,
  value: string,
  alarm: readonly EngineRow[] = [],
): void {
  const fields = { key: encodeUtf8('a'), createRevision: 2, modRevision: 2, version: 1 };
  const record = KeyValue.encode(KeyValue.create({ ...fields, value: encodeUtf8(value) }));
  const revision = Buffer.concat([numberBytes(2), Buffer.from('_'), numberBytes(0)]);
  writeDatabase(file, {
    key: [{ key: revision, value: record }],
    members: [member],
    alarm,
    meta: [textRow('consistent_index', numberBytes(index))],
  });
}

function request(field: number, body: Uint8Array): Uint8Array {
  return encodeInternalRaftRequest(RequestHeader.create({ ID: 1n }), field, body);
}

function put(value: string): Uint8Array {
  const fields = { key: encodeUtf8('a'), value: encodeUtf8(value) };
  return request(RequestField.PUT, PutRequest.encode(PutRequest.create(fields)));
}

async function taken(): Promise<MemoryEngine> {
  const state = await EtcdDirectoryState.open({ dataDir, walDir: null }, BAR);
  const engine = new MemoryEngine(SCHEDULER);
  await state.fill(engine, BAR).finally(() => state.close());
  return engine;
}

/** Returns the value and the revision of the key `a`. */
async function valueIn(engine: MemoryEngine): Promise<string> {
  const store = new KvStore({}, { engine, scheduler: SCHEDULER });
  await new Promise<void>((resolve) => store.load(() => resolve()));
  return new Promise((resolve, reject) => {
    store.range(RangeRequest.create({ key: encodeUtf8('a') }), (result) => {
      const kv = result.ok ? RangeResponse.decode(result.body).kvs[0] : undefined;
      if (kv === undefined) reject(new Error('no key'));
      else resolve(`${decodeUtf8(kv.value)}@${kv.modRevision}`);
    });
  });
}

test('applies only the entries that the database does not contain', async () => {
  database(snap('db'), 3, 'database');
  log()
    .entry(1, 1)
    .entry(2, 1, put('old'))
    .entry(3, 1, put('database'))
    .entry(4, 1, put('log'))
    .write();
  expect(await valueIn(await taken())).toBe('log@3');
});

test('prefers a snapshot that was received but not yet installed', async () => {
  database(snap('db'), 3, 'old');
  log().entry(3, 1).snapshot(90, 2).state(2, 90).entry(91, 2, put('newest')).write();
  await expect(taken()).rejects.toThrow(
    /snap\/db: the database is at index 3, .* at index 90, and \S+00000000005a\.snap\.db is missing/,
  );
  database(snap('000000000000005a.snap.db'), 90, 'received');
  expect(await valueIn(await taken())).toBe('newest@3');
});

test("the old cluster's members, which a restore by etcd 3.4 leaves in the database, do not vote", async () => {
  database(snap('db'), 1, 'restored');
  const snapshot = EtcdSnapshot.create({});
  const metadata = { index: 1, term: 1, confState: { voters: [9n], learners: [] } };
  const data = EtcdSnapshot.encode({ ...snapshot, metadata });
  const name = `${'1'.padStart(16, '0')}-${'1'.padStart(16, '0')}.snap`;
  fs.writeFileSync(snap(name), EtcdSnapFile.encode({ crc: crc32c(data), data }));
  new WalWriter(join(dataDir, 'member', 'wal'), 9n)
    .entry(1, 1)
    .state(1, 1)
    .entry(2, 2, put('acknowledged'))
    .write();
  expect(await valueIn(await taken())).toBe('acknowledged@3');
});

test('rejects a WAL with a gap after the database', async () => {
  database(snap('db'), 3, 'old');
  log().entry(10, 1, put('new')).write();
  await expect(taken()).rejects.toThrow('entries 4 to 9 are missing');
});

test('an alarm in the database rejects puts until it is disarmed', async () => {
  const alarm = { memberID: 1n, alarm: AlarmType.NOSPACE };
  database(snap('db'), 1, 'old', [{ key: AlarmMember.encode(alarm), value: new Uint8Array(0) }]);
  log().entry(2, 1, put('refused')).write();
  expect(await valueIn(await taken())).toBe('old@2');
  const down = AlarmRequest.encode({ ...alarm, action: AlarmAction.DEACTIVATE });
  const writer = log().entry(2, 1, put('refused')).entry(3, 1, request(RequestField.ALARM, down));
  writer.entry(4, 1, put('taken')).write();
  expect(await valueIn(await taken())).toBe('taken@3');
});

test('hashes a plaintext password from the WAL of an older etcd', async () => {
  database(snap('db'), 1, 'a');
  const add = AuthUserAddRequest.create({ name: 'ann', password: 'secret' });
  log()
    .entry(2, 1, request(RequestField.AUTH_USER_ADD, AuthUserAddRequest.encode(add)))
    .write();
  const [row] = (await taken()).dump().filter(({ key }) => key[0] === USERS);
  const hash = decodeUtf8(User.decode((row as EngineRow).value).password);
  const bcrypt = require('bcrypt') as { compare(password: string, hash: string): Promise<boolean> };
  expect(await bcrypt.compare('secret', hash)).toBe(true);
});
