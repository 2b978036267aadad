import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MemberDirectory } from './member-directory.js';
import { moveMemberAside } from './move-aside.js';

let root: string;
beforeEach(() => void (root = fs.mkdtempSync(join(tmpdir(), 'conclave-aside-'))));
afterEach(() => fs.rmSync(root, { recursive: true }));

test('moves the data and a separate log, and leaves a directory for a new member', async () => {
  const [data, wal] = [join(root, 'data'), join(root, 'wal')];
  const home = await MemberDirectory.open(data, wal);
  home.joinFile.write(Uint8Array.of(1));
  home.beginBootstrapSync();
  fs.writeFileSync(join(wal, 'mark'), 'old');
  await expect(moveMemberAside(data, 'x')).rejects.toThrow(/lock|in use/);
  await home.close();

  expect(await moveMemberAside(data, 'x')).toBe(join(data, 'member.x'));
  expect([...fs.readFileSync(join(data, 'member.x', 'join'))]).toEqual([1]);
  expect(fs.readFileSync(join(wal, 'member.x', 'mark'), 'utf8')).toBe('old');
  const next = await MemberDirectory.open(data, wal);
  expect([next.identity, next.joinFile.read()]).toEqual([null, null]);
  await next.close();
});
