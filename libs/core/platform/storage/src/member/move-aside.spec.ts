import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MemberDirectory } from './member-directory.js';
import { copyMemberAside, moveMemberAside, settleLogMove } from './move-aside.js';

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

test('a saved log does not change with the log that stays in use', () => {
  const segment = 'log/0000000000000001.log';
  fs.mkdirSync(join(root, 'member/log'), { recursive: true });
  fs.writeFileSync(join(root, 'member', segment), 'before');
  const saved = copyMemberAside(root, 'x');
  fs.writeFileSync(join(root, 'member', segment), 'after');
  expect(fs.readFileSync(join(saved, segment), 'utf8')).toBe('before');
});

test.each([
  ['member', 'mark'],
  ['member.x', 'member.x/mark'],
])('after a crash, a log follows the state in %s', (state, expected) => {
  for (const one of [state, 'wal/member.x.moving'])
    fs.mkdirSync(join(root, one), { recursive: true });
  fs.writeFileSync(join(root, 'wal/member.x.moving/mark'), 'old');
  settleLogMove(root, join(root, 'wal'));
  expect(fs.readFileSync(join(root, 'wal', expected), 'utf8')).toBe('old');
});
