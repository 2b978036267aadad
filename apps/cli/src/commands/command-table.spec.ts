import { GROUPS } from '../shared/command.js';
import { coloursFor } from '../shared/terminal/output.js';
import { COMMANDS } from './command-table.js';
import { Help } from './help/builtin-commands.js';

const help = new Help('conclavectl', COMMANDS, coloursFor(false, {}));

describe('the command table', () => {
  it('has no duplicate paths', () => {
    const paths = COMMANDS.map(({ path }) => path);
    expect(paths).toEqual([...new Set(paths)]);
  });

  it.each(COMMANDS.map((command) => [command.path, command] as const))(
    '%s loads, and its help shows its usage and flags',
    async (path, command) => {
      expect(typeof (await command.load())).toBe('function');
      const text = help.one(command);
      expect(text).toContain(`  conclavectl ${path}`);
      for (const { name } of command.flags ?? []) expect(text).toContain(`--${name}`);
      expect(text.split('\n').filter((line) => line.length > 110)).toEqual([]);
    },
  );

  it('lists each command in the help under the title of its group', () => {
    const text = help.all();
    for (const { path, group, summary } of COMMANDS.filter(({ hidden }) => !hidden)) {
      const part = text.split('\n\n').find((some) => some.startsWith(`${GROUPS[group]}:`));
      expect(part).toMatch(new RegExp(`^  ${path} +${summary.slice(0, 10)}`, 'm'));
    }
  });
});
