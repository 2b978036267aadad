/** The `flood` command: the latency of a light client while other clients saturate the cluster with writes. */
import { TestProcess, tool } from '../../../apps/e2e/src/testing/process.js';
import { type Options, defineCommand, log, selection } from '../../command.js';
import { Cluster, SERVER_FLAGS, programsOf } from '../cluster.js';
import { KeySpace, runRound } from '../key-load.js';
import { holdsWithin } from '../load.js';
import { cell, digits, figuresText, head, hundredths, row, whole } from '../page.js';
import { BASELINE, type Figures, OURS, type Point, figureOf, ratioOf } from '../results.js';
import { MECHANISMS, buildWithout } from '../storm/ablations.js';

const PATHS = ['members', 'follower', 'gateway'];
const FLAGS = {
  paths: ['', `Where all clients connect: ${PATHS.join(', ')}`],
  rounds: [4, 'Rounds of each build, each on a new cluster'],
  writers: [10_000, 'Writes that the flood keeps outstanding'],
  seconds: [10, 'Duration of the measurement'],
  warmUpSeconds: [5, 'Duration of both loads before the measurement'],
  against: ['', 'Compare with this conclave-node bundle'],
  without: ['', `Compare with this build, less one mechanism: ${MECHANISMS.join(', ')}`],
  ...SERVER_FLAGS,
} as const;
type FloodOptions = Options<typeof FLAGS>;

/** There are enough clients for a stall of 20 seconds. */
const LIGHT = { rate: 500, clients: 10_000, conns: 3 };
const LIGHT_KEYS = new KeySpace(1_000, 256);
/** The flood outlasts the light client, which connects later and waits for its warm-up to end. */
const TAIL_SECONDS = 1;
const START_TIMEOUT_MS = 30_000;
const ROWS = [
  ['Light client: p99 (ms)', 'p99Ms', digits],
  ['Light client: errors', 'errors', whole],
  ['Flood: writes/s', 'floodPerSecond', whole],
  ['Flood: errors', 'floodErrors', whole],
] as const;

export const flood = defineCommand(
  "Measure a light client's p99 during a flood of writes",
  FLAGS,
  async (options) => {
    const against = options.without ? buildWithout(options.without, options.node) : options.against;
    const programs = programsOf({ ...options, against, peer: '' });
    const lines = head('Path', 'Measurement', OURS, ...(against ? [BASELINE, 'Ratio'] : []));
    for (const path of selection('paths', options.paths, PATHS)) {
      const point: Point = { x: null, runs: {} };
      const setup = { members: 3, gateways: path === 'gateway' ? 1 : 0 };
      for (let round = 0; round < options.rounds; round++) {
        for (const program of round % 2 === 0 ? programs : programs.toReversed()) {
          const figures = await Cluster.run(program, setup, (cluster) =>
            measure(cluster, path, options),
          );
          log(`${path}, ${program.name}: ${figuresText(figures)}`);
          (point.runs[program.name] ??= []).push(figures);
        }
      }
      for (const [title, figure, format] of ROWS) {
        const cells = programs.map(({ name }) => cell(figureOf(point, name, figure), format));
        const ratio = ratioOf(point, { system: OURS, figure }, { system: BASELINE, figure });
        lines.push(row(path, title, ...cells, ...(against ? [cell(ratio, hundredths)] : [])));
      }
    }
    console.log(['', ...lines].join('\n'));
  },
);

/** Without a gateway, the flood goes to the leader or a follower, and the light client to all members. */
async function measure(
  cluster: Cluster,
  path: string,
  { seconds, warmUpSeconds, writers: outstanding }: FloodOptions,
): Promise<Figures> {
  const [gateway] = cluster.harness.gateways;
  const { leader } = await cluster.leadership();
  const follower = cluster.members.find((member) => path === 'follower' && member !== leader);
  const { clientUrl } = gateway ?? follower ?? leader;
  const floodSeconds = warmUpSeconds + seconds + TAIL_SECONDS;
  const args = [...tool('bench/flood/writers.ts'), clientUrl, `${floodSeconds}`, `${outstanding}`];
  const writers = new TestProcess(process.execPath, args);
  cluster.harness.started.push(writers);
  await holdsWithin(
    START_TIMEOUT_MS,
    () => writers.output.includes('started') || writers.exit !== null,
  );
  const server = { urls: gateway ? [clientUrl] : cluster.urls };
  const shape = { ...LIGHT, seconds, warmupSeconds: warmUpSeconds };
  const light = await runRound(server, shape, LIGHT_KEYS.mix(0));
  if ((await writers.ended).code !== 0) throw new Error(`the writers failed: ${writers.output}`);
  const flooded = JSON.parse(/^\{.*/m.exec(writers.output)![0]) as Figures;
  return { p99Ms: light.latencyMs(99), errors: light.failed, ...flooded };
}
