/**
 * `npm run bench`. The results are in docs/reference/benchmarks.md and RESULTS.md.
 *
 * Exit codes: 0 on success, 1 if a measurement failed, and 2 for a usage error.
 */
import { type Command, UsageError, exitAfter } from '../command.js';
import { failover } from './failover/main.js';
import { hosts } from './hosts/main.js';
import { get } from './key-load.js';
import { kubernetes } from './kubernetes/main.js';
import { level } from './level.js';
import { ordinary } from './ordinary.js';
import { recovery, report } from './report/main.js';
import { service } from './service/main.js';
import { churn } from './soak/churn.js';
import { soak } from './soak/main.js';
import { storm } from './storm/main.js';
import { workloads } from './workloads/main.js';

const COMMANDS: Record<string, Command> = {
  hosts,
  ordinary,
  workloads,
  report,
  recovery,
  kubernetes,
  failover,
  service,
  storm,
  soak,
  churn,
  level,
  get,
};

const USAGE = `Usage: npm run bench -- COMMAND [FLAGS]

${Object.entries(COMMANDS)
  .map(([name, { summary }]) => `  ${name.padEnd(12)}${summary}`)
  .join('\n')}

COMMAND --help lists its flags.`;

async function main([name = '--help', ...args]: string[]): Promise<void> {
  if (name === '--help' || name === '-h') console.log(USAGE);
  else if (Object.hasOwn(COMMANDS, name))
    await COMMANDS[name]!.run(`npm run bench -- ${name}`, args);
  else throw new UsageError(`unknown command ${name}\n${USAGE}`);
}

// Exit handlers kill the servers and remove their data.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(130));
process.stdout.on('error', () => process.exit());
exitAfter(main(process.argv.slice(2)));
