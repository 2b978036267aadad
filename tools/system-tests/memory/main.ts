/** `npm run memory`. Exit codes: 0 on success, 1 for a violation, and 2 for a usage error. */
import { testSeed } from '@conclave/testkit';
import { OLDEST_NODE, SHIPPED_NODE } from '../../ci/node-versions.js';
import { defineCommand, exitAfter, log, selection } from '../../command.js';
import { temporaryFolder } from '../../release/host.js';
import { copyProgramFiles } from '../../release/program-files.js';
import { Containers } from './containers.js';
import { MemoryRun, PATHS, type Path } from './memory-run.js';
import { PHASES } from './phases.js';

const NAMES = Object.keys(PHASES);

const command = defineCommand(
  'Sends the heaviest legal requests to nearly full servers in containers. Build first',
  {
    node: [null, `major version of Node.js (${OLDEST_NODE} and ${SHIPPED_NODE})`],
    mib: [null, 'memory limit of each container, a multiple of 16 (256 and 512)'],
    members: [1, 'number of members'],
    phases: ['', `some of ${NAMES.join(', ')}`],
    paths: ['', `where the load arrives: ${PATHS.join(', ')}`],
    seed: [testSeed(process.env), 'determines the stored data and the requests'],
  },
  async ({ members, seed, ...flags }) => {
    const phases = selection('phases', flags.phases, NAMES);
    const paths = selection('paths', flags.paths, PATHS) as Path[];
    const programs = temporaryFolder();
    copyProgramFiles(programs, process.arch);
    const failures: string[] = [];
    for (const mib of flags.mib === null ? [256, 512] : [flags.mib]) {
      for (const node of flags.node === null ? [SHIPPED_NODE, OLDEST_NODE] : [flags.node]) {
        const line = `npm run memory -- --node ${node} --mib ${mib} --members ${members} --seed ${seed}`;
        log(line);
        const containers = new Containers({ node, mib, members }, programs);
        await containers.create();
        const run = new MemoryRun(containers, seed);
        await run.run(phases, paths);
        containers.remove();
        if (run.failed.length > 0) failures.push(`FAILED ${line}: ${run.failed.join(', ')}`);
      }
    }
    if (failures.length > 0) throw new Error(failures.join('\n'));
  },
);

// An exit handler removes the containers.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(130));
exitAfter(command.run('npm run memory --', process.argv.slice(2)));
