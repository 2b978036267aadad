/** Runs the subcommand that the command line names, or prints its help. */
import { COMMANDS } from './commands/command-table.js';
import { type Command, type CommandCall, type Invocation, programOf } from './shared/command.js';
import { findCommand, unknownCommand } from './shared/find-command.js';
import { CONNECTION_SWITCHES } from './shared/flags/flag-table.js';
import { clearFailureLog } from './shared/hints/failure-log.js';
import { EXIT_USAGE } from './shared/subcommand/errors.js';
import { printHint } from './shared/terminal/output.js';

const HELP_ALL = ['--help-all', '-help-all'];
const HELP = ['--help', '-help', '-h', ...HELP_ALL];
const VERSION = ['--version', '-version'];

/** Returns the exit code. `call.args` is the whole command line, without the program name. */
export async function dispatch(call: Invocation): Promise<number> {
  const { args, program, err } = call;
  const other = program === 'conclavectl' ? programOf(args[0]) : null;
  if (other !== null) return dispatch({ ...call, program: other, args: args.slice(1) });
  const found = findCommand(args, COMMANDS, CONNECTION_SWITCHES);
  const hasFlag = (flags: readonly string[]): boolean => {
    const end = args.indexOf('--');
    return (end < 0 ? args : args.slice(0, end)).some((arg) => flags.includes(arg));
  };
  switch (found.type) {
    case 'unknown':
      return unknownCommand(call, found);
    case 'command': {
      if (found.command.hidden || !hasFlag(HELP)) {
        const path = found.command.path.split(' ');
        return runCommand(found.command, callOf(call, path, found.args.slice(path.length)));
      }
      return showHelp(call, found.command.path);
    }
    case 'family': {
      const { path } = found;
      if (path === '' && hasFlag(VERSION)) {
        return (await import('./commands/help/builtin-commands.js')).runVersion(
          callOf(call, ['version'], []),
        );
      }
      if (path === '' && hasFlag(HELP)) {
        const { printProgramHelp } = await import('./commands/help/builtin-commands.js');
        return printProgramHelp(
          callOf(call, ['help'], []),
          hasFlag(HELP_ALL) ? 'help-all' : 'help',
        );
      }
      if (path !== '' || program !== 'conclavectl') return showHelp(call, path);
      err.line('conclavectl: no command given');
      printHint(err, 'run `conclavectl help` for a list of commands.');
      return EXIT_USAGE;
    }
  }
}

async function runCommand(command: Command, given: CommandCall): Promise<number> {
  const { CONCLAVECTL_DEPLOYMENT: deployment, CONCLAVECTL_DEPLOYMENT_UNIT: unit } =
    given.environment;
  const call =
    command.connects === true && deployment === 'compose' && unit === 'member'
      ? await (await import('./commands/compose/host-endpoints.js')).withHostDefaults(given)
      : given;
  clearFailureLog();
  const run = await command.load();
  const exitCode =
    command.connects === true && namesDomain(call.args, call.environment)
      ? await (await import('./shared/connection/srv-discovery.js')).withDiscovery(run)(call)
      : await run(call);
  if (exitCode !== 0) {
    const { connectionHints } = await import('./shared/hints/connection-hints.js');
    for (const hint of await connectionHints(command.path)) printHint(call.err, hint);
  }
  return exitCode;
}

/** A cheap test for `--discovery-srv`, so that most runs do not load its code. */
function namesDomain(args: readonly string[], environment: CommandCall['environment']): boolean {
  const isNamed = args.some((arg) => /^--?(d|discovery-srv)(=|$)/.test(arg));
  return isNamed || Object.keys(environment).some((name) => name.endsWith('CTL_DISCOVERY_SRV'));
}

async function showHelp(call: Invocation, topic: string): Promise<number> {
  const { runHelp } = await import('./commands/help/builtin-commands.js');
  return runHelp(callOf(call, ['help'], topic.split(' ').filter(Boolean)));
}

function callOf(
  invocation: Invocation,
  path: readonly string[],
  args: readonly string[],
): CommandCall {
  return { ...invocation, commands: COMMANDS, path, args };
}
