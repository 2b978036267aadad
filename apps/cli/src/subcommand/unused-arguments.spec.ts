import { COMMANDS } from '../commands/command-table.js';
import { TestCli } from '../testing/cli.js';
import { argumentsMax } from './unused-arguments.js';

const cli = new TestCli();
beforeAll(() => cli.start());
afterAll(() => cli.stop());

/** Valid arguments, for the commands that reject `1`. */
const VALID: Readonly<Record<string, string>> = {
  'role grant-permission': 'r read a b',
  'member add': 'n --peer-urls http://n.invalid:2380',
  'member update': '1 --peer-urls http://n.invalid:2380',
  'member replace': '1 --peer-urls http://n.invalid:2380',
  'certs init': 'dir --hosts n.invalid',
  completion: 'bash',
};
/** These pass their arguments on to another command. */
const WRAPPERS = ['help', 'etcdctl', 'etcdutl'];

const bounded = COMMANDS.filter(
  ({ path, usage }) => argumentsMax(usage) < Infinity && !WRAPPERS.includes(path),
);

test.each(bounded.map(({ path, usage }) => [path, usage]))(
  '%s rejects a surplus argument before it connects',
  async (path, usage) => {
    const valid = VALID[path]?.split(' ') ?? Array<string>(argumentsMax(usage)).fill('1');
    const before = cli.connections;
    const { code, err } = await cli.run([...path.split(' '), ...valid, 'surplus']);
    expect(err).toMatch(/surplus|arg|member ID is not provided/);
    expect(code).not.toBe(0);
    expect(cli.connections).toBe(before);
  },
);

test.each([
  ['put motd hello big world', 'unexpected arguments "big" "world"'],
  ['role grant-permission r read  z', 'unexpected argument "z"'],
  ['role revoke-permission r  z', 'unexpected argument "z"'],
  ['watch -i key --prefix', 'unexpected arguments "key" "--prefix"'],
  ['user add u --no-password --new-user-password p', 'unexpected argument "--new-user-password"'],
  ['migrate --target-version 3.5 dir', 'unexpected argument "dir"'],
  ['migrate -- dir', 'unexpected argument "dir"'],
  ['version --short', 'unknown flag --short'],
])('%s fails', async (line, message) => {
  const { code, err } = await cli.run(line.split(' '));
  expect(err).toContain(message);
  expect(code).not.toBe(0);
});

test('a flag of a sibling command is reported', async () => {
  const { err } = await cli.run(['role', 'delete', 'r', '--prefix']);
  expect(err).toContain('Warning: role delete ignores --prefix\n');
  expect((await cli.run(['member', 'list', '--consistency', 's'])).err).not.toContain('Warning');
});
