/** `completion`. */
import type { CommandRunner } from '../../shared/command.js';
import { EXIT_USAGE } from '../../shared/subcommand/errors.js';
import { SCRIPTS, completionScript } from './scripts.js';

export const runCompletion: CommandRunner = async (call) => {
  const [shell = '', ...more] = call.args;
  const script = more.length > 0 ? null : completionScript(shell, call.program);
  if (script !== null) {
    call.out.print(script);
    return 0;
  }
  const given = shell === '' ? '' : `, got ${[shell, ...more].join(' ')}`;
  call.err.print(
    `conclavectl: completion requires one of ${[...SCRIPTS.keys()].join(', ')}${given}`,
  );
  return EXIT_USAGE;
};
