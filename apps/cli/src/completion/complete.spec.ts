import { COMMANDS } from '../commands/command-table.js';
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
    ['member list -w ', 'simple json fields protobuf table'],
    ['member list --write-out=t', 'table'],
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
