/** The parts of `.ci/run --gate`, which one commit must pass before it is released. All seeds are fixed. */
import { LONG_PARTS, runCommands, testPowerCuts } from './long-parts.js';
import { PARTS, type Part, build } from './parts.js';

const HELM_SCENARIOS = 'delete-pod,wipe,scale,upgrade,lost-quorum,restore-file';
const STORM = 'npm run -s bench -- storm --multiples 2 --step-seconds 15';

function longPart(name: string): Part {
  const part = LONG_PARTS.find((one) => one.name === name);
  if (part === undefined) throw new Error(`unknown long part "${name}"`);
  return part;
}

function deployment(name: string, summary: string, flags: string): Part {
  const line = `npm run -s deploy:test -- ${flags}`;
  return { ...longPart(name), summary, run: (pipeline) => runCommands(pipeline, line) };
}

export const GATE_PARTS: readonly Part[] = [
  ...PARTS,
  longPart('compatibility'),
  longPart('systemd'),
  deployment('compose-guide', 'The upgrade and the Compose guide', '--guide --seed 1'),
  deployment('compose-hosts', 'The upgrade and the three-host guide', '--hosts --seed 1'),
  deployment(
    'helm',
    'The core scenarios of the Helm chart',
    `--helm $HELM_TEST_FLAGS --profiles secure --scenarios ${HELM_SCENARIOS} --ignore-time-limits`,
  ),
  {
    name: 'storms',
    summary: 'Storms at twice the capacity, which must cost no lease and cause no election',
    run(pipeline) {
      build(pipeline);
      runCommands(
        pipeline,
        `${STORM} --workloads writes --paths members`,
        `${STORM} --workloads lists,watches --paths gateway`,
      );
    },
  },
  { ...longPart('power-cuts'), run: (pipeline) => testPowerCuts(pipeline, 3) },
];
