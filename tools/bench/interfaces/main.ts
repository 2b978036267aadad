/** The `interfaces` command: subscribers, WebSocket, the v2 API, discovery and the console. */
import { defineCommand, log, selection } from '../../command.js';
import { SERVER_FLAGS, conclaveProgram } from '../cluster.js';
import {
  DETAILS_PAGE,
  RESULT_FLAGS,
  cell,
  digits,
  figuresText,
  head,
  hundredths,
  measureOrPublish,
  row,
  tablePublication,
  whole,
} from '../page.js';
import {
  BASELINE,
  GATEWAY,
  OURS,
  type Point,
  type Results,
  figureOf,
  ratioOf,
} from '../results.js';
import { CONSOLE_JOB } from './console.js';
import { discoveryJob, joins, lookups } from './discovery.js';
import type { Job } from './job.js';
import { requestsJob } from './requests.js';
import { EVENTS, POLLS, subscribersJob } from './subscribers.js';

const JOBS: Record<string, Job> = {
  events: subscribersJob('Event streams', EVENTS),
  polls: subscribersJob('Long polls', POLLS),
  'ws-get': requestsJob('WebSocket', 'get'),
  'ws-put': requestsJob('WebSocket', 'put'),
  'ws-list': requestsJob('WebSocket', 'list'),
  'v2-get': requestsJob('v2', 'get'),
  'v2-put': requestsJob('v2', 'put'),
  'v2-list': requestsJob('v2', 'list'),
  join: discoveryJob('Discovery bootstrap', joins),
  lookup: discoveryJob('Discovery lookup', lookups),
  console: CONSOLE_JOB,
};
const INPUTS = ['small', 'large'];
const FLAGS = {
  only: ['', `Jobs: ${Object.keys(JOBS).join(', ')}`],
  inputs: ['', `Inputs of each job: ${INPUTS.join(', ')}`],
  rounds: [6, 'Rounds of each job, which alternate with its baseline'],
  seconds: [0.4, 'Duration of a round'],
  warmUpSeconds: [1.5, 'Duration of an unrecorded first round'],
  ...SERVER_FLAGS,
  ...RESULT_FLAGS,
} as const;
const PUBLICATION = tablePublication('interfaces', DETAILS_PAGE, table);

export const interfaces = defineCommand(
  'Time subscribers, WebSocket, v2, discovery and the console',
  FLAGS,
  (options) =>
    measureOrPublish(PUBLICATION, options, async (file) => {
      for (const id of selection('only', options.only, Object.keys(JOBS))) {
        for (const input of selection('inputs', options.inputs, INPUTS)) {
          const x = JOBS[id]!.sizes[INPUTS.indexOf(input)]!;
          await JOBS[id]!.run(x, conclaveProgram(options), async (rounds) => {
            const systems = Object.entries(rounds);
            for (const [, measure] of systems) await measure(options.warmUpSeconds);
            for (let round = 0; round < options.rounds; round++) {
              for (const [system, measure] of round % 2 === 0 ? systems : systems.toReversed()) {
                const figures = await measure(options.seconds);
                log(`${system}, ${id}.${input}: ${figuresText(figures)}`);
                file.record(`${id}.${input}`, { x }, system, figures);
              }
            }
          });
        }
      }
      return table(file.results);
    }),
);

/** Sorts the rows by their time relative to the baseline, highest first. */
function table({ scenarios }: Pick<Results, 'scenarios'>): string[] {
  const rows = Object.entries(JOBS).flatMap(([id, job]) =>
    INPUTS.flatMap((input) => scenarios[`${id}.${input}`] ?? []).flatMap((point) =>
      [OURS, GATEWAY].filter((one) => one in point.runs).map((one) => rowOf(job, point, one)),
    ),
  );
  const figures = ['Time, ms', 'Per second', 'CPU, µs'];
  return [
    ...head('Job', ...figures, 'Baseline', 'Time ÷ baseline', 'CPU ÷ baseline'),
    ...rows.sort((a, b) => b.gap - a.gap).map(({ text }) => text),
  ];
}

function rowOf(job: Job, point: Point, system: string): { gap: number; text: string } {
  const ratios = ['ms', 'cpuUs'].map((figure) =>
    ratioOf(point, { system, figure }, { system: BASELINE, figure }),
  );
  const medians = ['perSecond', 'cpuUs'].map((figure) => figureOf(point, system, figure)?.median);
  const text = row(
    `${job.title}${system === GATEWAY ? ' through a gateway' : ''}, ${whole(point.x!)} ${job.unit}`,
    cell(figureOf(point, system, 'ms'), digits),
    ...medians.map((value) => (value === undefined ? '' : digits(value))),
    job.baseline ?? '',
    ...ratios.map((ratio) => cell(ratio, hundredths)),
  );
  return { gap: ratios[0]?.median ?? 0, text };
}
