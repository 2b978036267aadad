import { readLiveMigration } from './live.js';

const SIDES = ['--from', 'a:1,b:1', '--to', 'c:1'];
const KEEP = '--keep-source-writable';

function plan(...args: string[]): Exclude<ReturnType<typeof readLiveMigration>, string> {
  const found = readLiveMigration([...SIDES, ...args], {});
  if (typeof found === 'string') throw new Error(found);
  return found;
}

test('a connection flag applies to both clusters unless it has a prefix', () => {
  const { from, to } = plan('--command-timeout', '7s', '--to-command-timeout=9s');
  expect(from?.endpoints).toEqual(['http://a:1', 'http://b:1']);
  expect(to.endpoints).toEqual(['http://c:1']);
  expect([from?.commandTimeoutMs, to.commandTimeoutMs]).toEqual([7_000, 9_000]);
});

test('the target uses the credentials of the source by default', () => {
  const root = { name: 'root', password: 'a' };
  expect(plan('--from-user', 'root:a').to.login).toEqual(root);
  expect(plan('--from-user', 'root:a', '--to-user', 'ann:b').to.login?.name).toBe('ann');
  expect(plan('--to-user', 'root:a').from?.login).toBeNull();
});

test('a switch takes either choice, and needs none without a source', () => {
  expect(plan('switch', '--stop-writes').stopsWrites).toBe(true);
  expect(plan('switch', KEEP).stopsWrites).toBe(false);
  expect(readLiveMigration(['switch', '--source-lost', '--to', 'c:1'], {})).toMatchObject({
    switches: true,
  });
});

test.each([
  [['--from', 'a:1'], 'requires --from LIST and --to LIST'],
  [
    ['--from', 'a:1/x', '--to', 'b:1'],
    '--from: http://a:1/x is not a valid host:port or http(s) URL',
  ],
  [['--from', 'a:1,b:1', '--to', 'c:1,b:1'], 'http://b:1 is in both --from and --to'],
  [[...SIDES, 'back'], 'unexpected argument "back"'],
  [[...SIDES, '--stop-writes'], '--stop-writes can only be used with migrate switch'],
  [[...SIDES, KEEP], `${KEEP} can only be used with migrate switch`],
  [['switch', ...SIDES], `migrate switch requires --stop-writes or ${KEEP}`],
  [['switch', ...SIDES, '--stop-writes=false'], 'migrate switch requires --stop-writes or'],
  [['switch', ...SIDES, '--stop-writes', KEEP], `--stop-writes cannot be used with ${KEEP}`],
  [[...SIDES, '--skip-v2-keys'], '--skip-v2-keys can only be used with migrate switch'],
  [[...SIDES, '--source-lost'], '--source-lost can only be used with migrate switch'],
  [['switch', ...SIDES, '--source-lost'], '--source-lost cannot be used with --from'],
  [['abort', ...SIDES], 'migrate abort requires --to LIST and does not accept --from'],
  [['abort'], 'migrate abort requires --to LIST and does not accept --from'],
  [['abort', '--to', 'c:1', '--source-lost'], '--source-lost can only be used with migrate switch'],
  [[...SIDES, '--from-nonsense'], 'unknown flag --from-nonsense'],
])('rejects %j', (args, text) => {
  expect(readLiveMigration(args, {})).toContain(text);
});
