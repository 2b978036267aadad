import * as fs from 'node:fs';
import * as path from 'node:path';
import {
  type Checkpoint,
  type DiskFailure,
  type Engine,
  type EngineReader,
  type IncomingFiles,
  decodeUtf8,
  encodeUtf8,
} from '@conclave/base';
import { outcome, temporaryDirectory } from '../testing/temporary.js';
import { MemberDirectory } from './member-directory.js';

const KEY = encodeUtf8('key');

function valueOf<T>(
  start: (done: (failure: DiskFailure | null, value: T | null) => void) => void,
): Promise<T> {
  return new Promise((resolve, reject) =>
    start((failure, value) =>
      failure === null ? resolve(value as T) : reject(new Error(failure.message)),
    ),
  );
}

async function get(reader: EngineReader): Promise<string> {
  const [value] = await valueOf<readonly (Uint8Array | null)[]>((done) => reader.get([KEY], done));
  return decodeUtf8(value as Uint8Array);
}

const put = (engine: Engine, value: string): Promise<string> =>
  outcome((done) => engine.write([{ type: 'put', key: KEY, value: encodeUtf8(value) }], done));

let directory: MemberDirectory;

beforeEach(async () => {
  directory = await MemberDirectory.open(path.join(temporaryDirectory(), 'data'));
  directory.beginBootstrapSync();
  directory.logDisk.createSync('mark', 1);
  await new Promise((done) => directory.openState(1, (_failure, engine) => engine?.close(done)));
  directory.finishBootstrapSync(
    { clusterId: 1n, memberId: 2n, incarnation: 3n },
    { stateNumber: 1, firstSegment: 1 },
  );
});

afterEach(() => directory.close());

/** Reopens the directory, and returns its numbered subdirectories. */
async function restart(): Promise<string[]> {
  await directory.close();
  directory = await MemberDirectory.open(directory.path);
  return numbered();
}

function numbered(): string[] {
  return fs
    .readdirSync(path.join(directory.path, 'member'))
    .filter((name) => /-\d+$/.test(name))
    .sort();
}

const openIncoming = (): Promise<IncomingFiles> =>
  valueOf((done) => directory.openIncoming(2, done));

test('the files of a checkpoint become a state, also if the receiver restarts', async () => {
  const engine = await valueOf<Engine>((done) => directory.openState(1, done));
  await put(engine, 'before');
  let inspected = '';
  const inspect = (reader: EngineReader, done: () => void): void =>
    void get(reader)
      .then((value) => (inspected = value))
      .finally(done);
  const checkpoint = await valueOf<Checkpoint>((done) =>
    directory.checkpoint(engine, inspect, done),
  );
  await put(engine, 'after');
  await outcome((done) => engine.close(done));
  const ranges = checkpoint.files.map(({ name, bytes }) => ({ name, offset: 0, length: bytes }));
  const contents = await valueOf<readonly Uint8Array[]>((done) => checkpoint.read(ranges, done));
  const beyond = [{ name: 'CURRENT', offset: 1_000, length: 1 }];
  await expect(valueOf((done) => checkpoint.read(beyond, done))).rejects.toThrow('is shorter');
  checkpoint.release();
  await directory.close();
  expect(numbered()).toEqual(['state-1']);
  directory = await MemberDirectory.open(directory.path);

  const parts = (start: number, end?: number) =>
    ranges.map(({ name }, i) => ({
      name,
      offset: start,
      data: (contents[i] as Uint8Array).subarray(start, end),
    }));
  const first = await openIncoming();
  await outcome((done) => first.write(parts(0, 5), done));
  await outcome((done) => first.sync(done));
  await outcome((done) => first.saveProgress(Uint8Array.of(5), done));
  await outcome((done) => first.close(done));
  expect(await restart()).toEqual(['incoming-2', 'state-1']);
  expect([directory.halfReceived, directory.isHalfReceivedAsFiles]).toEqual([2, true]);

  const second = await openIncoming();
  expect([first.progress, second.progress]).toEqual([null, Uint8Array.of(5)]);
  await outcome((done) => second.write(parts(5), done));
  await outcome((done) => second.sync(done));
  const received = await valueOf<Engine>((done) => second.publish(done));
  expect([inspected, await get(received), numbered()]).toEqual([
    'before',
    'before',
    ['state-1', 'state-2'],
  ]);
  await outcome((done) => received.close(done));
});

test.each([
  [['checkpoint-7'], null, false, []],
  [['incoming-2', 'state-2'], 2, false, ['state-2']],
  [['incoming-2', 'state-3'], 3, false, ['state-3']],
  [['incoming-1', 'state-2', 'incoming-3'], 3, true, ['incoming-3']],
])('a start after a crash removes the leftovers in %j', async (names, number, asFiles, kept) => {
  for (const name of names) fs.mkdirSync(path.join(directory.path, 'member', name));
  expect(await restart()).toEqual([...kept, 'state-1'].sort());
  expect([directory.halfReceived, directory.isHalfReceivedAsFiles]).toEqual([number, asFiles]);
});

test('removing a state also removes its incoming files', async () => {
  const files = await openIncoming();
  await outcome((done) => files.close(done));
  expect(await outcome((done) => directory.removeState(2, done))).toBe('ok');
  expect(numbered()).toEqual(['state-1']);
});
