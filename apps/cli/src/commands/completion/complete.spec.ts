import { TestCli } from '../../testing/cli.js';
import { COMMANDS } from '../command-table.js';
import { completionAt } from './complete.js';

/** `line` is the text before the cursor, without the program name. */
function completion(line: string): string {
  const found = completionAt(line.split(' '), COMMANDS);
  return found.type === 'these' ? found.candidates.map(({ text }) => text).join(' ') : found.type;
}

describe('completion', () => {
  it.each([
    ['mem', 'member'],
    ['auth ', 'enable disable status'],
    ['--endpoints E auth ', 'enable disable status'],
    ['role --user u:p del', 'delete'],
    ['member list --cons', '--consistency'],
    ['member list --consistency ', 'l s'],
    ['-w ', 'simple json'],
    ['get a b ', ''],
    ['del --prefix a ', ''],
    ['del --prefix ', 'key'],
    ['watch a -- ', ''],
    ['role grant-permission r read a b ', ''],
    ['role revoke-permission r a --from-key ', ''],
    ['certs init --e', ''],
    ['migrate --stop', ''],
    ['migrate switch --st', '--stop-writes'],
    ['certs init --days 3 ', 'dir'],
    ['snapshot restore f --data-dir ', 'dir'],
    ['snapshot restore ', 'file'],
    ['get ', 'key'],
    ['get a b', 'key'],
    ['get -- -', 'key'],
    ['member remove ', 'member'],
    ['member remove 1 ', ''],
    ['user grant-role ', 'user'],
    ['user grant-role ann ', 'role'],
    ['role grant-permission r ', 'read write readwrite'],
    ['quota remove ', 'quota'],
    ['quota set a/ --priority ', 'high normal low none'],
    ['get --endpoints ', 'endpoint'],
    ['migrate sw', 'switch'],
    ['version ', ''],
    ['no such ', ''],
  ])('completes %p with %p', (line, words) => {
    expect(completion(line)).toBe(words);
  });
});

describe('the candidates are accepted by the command', () => {
  const cli = new TestCli();
  beforeAll(() => cli.start());
  afterAll(() => cli.stop());

  async function candidates(line: string): Promise<string[]> {
    const { out } = await cli.run(['__complete', ...line.split(' ')]);
    return out.split('\n').slice(0, -2);
  }

  it.each([
    ['member list', 'simple json fields protobuf table'],
    ['get a', 'simple json fields protobuf'],
    ['lease revoke 1', 'simple json fields'],
    ['endpoint status', 'simple json fields table'],
    ['history a', 'simple json'],
    ['quota list', 'simple json table'],
    ['snapshot status f', 'simple json table fields'],
    ['hashkv f', 'simple json fields table'],
    ['backup list', 'simple table json'],
  ])('%s offers the formats %p, and lists them for any other', async (line, formats) => {
    expect((await candidates(`${line} -w `)).join(' ')).toBe(formats);
    expect(await candidates(`${line} --write-out=j`)).toEqual(['json']);
    const listed = formats.replaceAll(' ', ', ').replace(/, (\w+)$/, ' or $1');
    const { err } = await cli.run([...line.split(' '), '-w', 'jsno']);
    expect(err).toContain(`--write-out must be ${listed} for this command, got jsno`);
  });
});
