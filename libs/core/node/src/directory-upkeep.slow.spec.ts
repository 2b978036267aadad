import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Replica } from '@conclave/replica';
import { MemberDirectory } from '@conclave/storage';
import { until } from '@conclave/testkit/until';
import { PeerServer } from './peers/peer-server.js';
import { start } from './testing/core-node.js';

const directory = fs.mkdtempSync(join(tmpdir(), 'upkeep-'));
afterAll(() => fs.rmSync(directory, { recursive: true }));

test('a member that stops while it renames its WAL files keeps the log open until that ends', async () => {
  const { renameLogFiles } = MemberDirectory.prototype;
  const stopListening = jest.spyOn(PeerServer.prototype, 'stopListening');
  const stopReplica = jest.spyOn(Replica.prototype, 'stop');
  let earlyStops: number | null = null;
  const rename = jest
    .spyOn(MemberDirectory.prototype, 'renameLogFiles')
    .mockImplementation(async function (this: MemberDirectory) {
      await until(() => stopListening.mock.calls.length > 0);
      await renameLogFiles.call(this);
      earlyStops = stopReplica.mock.calls.length;
    });
  const node = await start(directory, []);
  await until(() => rename.mock.calls.length > 0);
  await node.stop();
  expect({ earlyStops, stops: stopReplica.mock.calls.length }).toEqual({ earlyStops: 0, stops: 1 });
  expect(fs.readdirSync(join(directory, 'data', 'member'))).toContain('raft');
});
