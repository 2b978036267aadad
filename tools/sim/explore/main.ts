/** `npm run sim:explore`: visits every state of the Raft library within the bounds of each scenario. */
import { type Options, UsageError, defineCommand, exitAfter } from '../../command.js';
import { findMutant } from '../mutants/index.js';
import { loadExplorer } from './load.js';
import { SCENARIOS } from './scenarios.js';

const NAMES = SCENARIOS.map(({ name }) => name).join(', ');
const FLAGS = {
  scenario: ['', `Only this scenario: ${NAMES}`],
  deep: [false, 'Search once more for each additional event of a scenario'],
  mutant: ['', 'Apply the mutant with this ID'],
} as const;

async function main(values: Options<typeof FLAGS>): Promise<void> {
  const chosen = SCENARIOS.filter(({ name }) => (values.scenario || name) === name);
  if (chosen.length === 0) {
    throw new UsageError(`--scenario must be one of ${NAMES}, got "${values.scenario}"`);
  }
  const explore = await loadExplorer(values.mutant === '' ? undefined : findMutant(values.mutant));
  for (const scenario of chosen) {
    const deeper = scenario.deepEvents.map((event) => [...scenario.events, event]);
    for (const events of [scenario.events, ...(values.deep ? deeper : [])]) {
      const { states, failure, trace } = explore(scenario, events);
      const bounds = events.map((event) => event.join(' ')).join(', ');
      console.log(`${scenario.name} (${bounds}): ${states} states, ${failure ?? 'no violation'}`);
      for (const line of trace) console.log(`  ${line}`);
      if (failure !== null) process.exitCode = 1;
    }
  }
}

const command = defineCommand('Check every order of events in small Raft clusters', FLAGS, main);
exitAfter(command.run('npm run sim:explore --', process.argv.slice(2)));
