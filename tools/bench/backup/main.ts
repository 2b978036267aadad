/** The `backup` command: measures the cost of continuous backup, its replay and its loss window. */
import { SERVER_FLAGS, conclaveProgram } from '../cluster.js';
import { type Options, UsageError, defineCommand, log, selection } from '../../command.js';
import {
  type Publication,
  RESULT_FLAGS,
  cell,
  digits,
  figuresText,
  head,
  hundredths,
  machineLine,
  measureOrPublish,
  paragraphs,
  row,
  whole,
} from '../page.js';
import {
  type Figures,
  type Point,
  type Results,
  type ResultsFile,
  figureOf,
  ratioOf,
} from '../results.js';
import { BackupCluster, STEADY_RATE } from './backup-cluster.js';

const SCENARIOS = ['writes', 'replay', 'large', 'loss'];
const FLAGS = {
  only: ['', `Scenarios to run: ${SCENARIOS.join(', ')}`],
  url: ['', 'Store for the archives, where they remain; a temporary directory by default'],
  keyFile: ['', 'Encrypt the archives with this key'],
  members: [3, 'Cluster size for writes and loss'],
  rounds: [7, 'Pairs of rounds for writes and large'],
  seconds: [2, 'Duration of each load'],
  revisions: [1_000_000, 'Revisions to replay'],
  megabytes: [5_000, 'Size of the database for large'],
  kills: [5, 'Rounds for loss'],
  ...SERVER_FLAGS,
  ...RESULT_FLAGS,
} as const;

export const WITH_BACKUP = 'With backup';
export const WITHOUT_BACKUP = 'Without backup';

/** `x` is the number of revisions for a replay, the megabytes of a large database, and the number of members otherwise. */
export interface BackupPoint extends Point {
  x: number;
  /** The scheme of the URL, and whether the archive is encrypted. */
  store: string;
}

type Row = readonly [scenario: string, figure: string, title: string, format: typeof whole];

const ROWS: readonly Row[] = [
  ['writes', 'perSecond', 'Puts per second, 1,000 clients', whole],
  ['writes', 'p99Ms', 'p99 (ms), 1,000 clients', digits],
  ['writes', 'steadyP99Ms', `p99 (ms), ${whole(STEADY_RATE)} puts per second`, digits],
  ['writes', 'requestsPerSecond', 'Requests per second to the store', digits],
  ['replay', 'seconds', 'Time to restore (s)', digits],
  ['verifying', 'perSecond', 'Puts per second during a test restore', whole],
  ['large', 'seconds', 'Time to restore (s)', digits],
  ['loss', 'windowMs', 'Loss window (ms)', whole],
  ['loss', 'lostWrites', 'Acknowledged writes lost', whole],
];

export const BACKUP: Publication<BackupPoint> = {
  name: 'backup',
  sections: (all) => [{ marker: 'backup', lines: paragraphs(machineLine(all), table(all)) }],
};

export const backup = defineCommand('Measure continuous backup and its restore', FLAGS, (options) =>
  measureOrPublish(BACKUP, options, (file) => measure(options, file)),
);

async function measure(options: Options<typeof FLAGS>, file: ResultsFile<BackupPoint>) {
  const { url, keyFile, members, seconds, revisions } = options;
  const scenarios = selection('only', options.only, SCENARIOS);
  const scheme = url === '' ? 'file' : /^(file|s3):\/\//.exec(url)?.[1];
  if (scheme === undefined || (url !== '' && !URL.canParse(url))) {
    throw new UsageError(`--url must be a file:// or s3:// URL, got ${url}`);
  }
  // The members and the restore inherit this, so they never query an instance metadata service.
  process.env['AWS_EC2_METADATA_DISABLED'] ??= 'true';
  const store = keyFile === '' ? scheme : `${scheme}, encrypted`;
  const record = (scenario: string, x: number, figures: Figures, system = WITH_BACKUP): void => {
    log(`${system}, ${scenario}: ${figuresText(figures)}`);
    file.record(scenario, { x, store }, system, figures);
  };
  const start = (size: number, base: string | null = url): Promise<BackupCluster> =>
    BackupCluster.start(conclaveProgram(options), size, base, keyFile);
  if (scenarios.includes('writes')) {
    const pair = [
      [WITHOUT_BACKUP, await start(members, null)],
      [WITH_BACKUP, await start(members)],
    ] as const;
    for (const [, system] of pair) await system.measureWrites(seconds);
    for (let round = 0; round < options.rounds; round++) {
      // Alternate the order, so that neither cluster always follows the other's background work.
      for (const [name, system] of round % 2 === 0 ? pair : pair.toReversed()) {
        record('writes', members, await system.measureWrites(seconds), name);
      }
    }
    for (const [, { cluster }] of pair) await cluster.stop();
  }
  if (scenarios.includes('replay')) {
    record('replay', revisions, await (await start(1)).measureReplay(revisions));
  }
  if (scenarios.includes('large')) {
    const system = await (await start(1, null)).fill(options.megabytes, url);
    for (let round = 0; round < options.rounds; round++) {
      for (const name of [WITHOUT_BACKUP, WITH_BACKUP]) {
        await system.restart(name === WITH_BACKUP);
        // The test restore starts a few seconds after the member.
        await system.measureThroughput(2 * seconds);
        record('verifying', options.megabytes, await system.measureThroughput(2 * seconds), name);
      }
    }
    record('large', options.megabytes, await system.measureRestore());
  }
  for (let round = 0; scenarios.includes('loss') && round < options.kills; round++) {
    record('loss', members, await (await start(members)).measureLoss(seconds));
  }
  return table(file.results);
}

export function table({ scenarios }: Pick<Results<BackupPoint>, 'scenarios'>): string[] {
  const lines = head('Measurement', 'Setup', WITHOUT_BACKUP, WITH_BACKUP, 'With / without');
  for (const [scenario, figure, title, format] of ROWS) {
    const point = scenarios[scenario]?.[0];
    if (point === undefined) continue;
    const unit = scenario === 'replay' ? 'revision' : 'member';
    const isSize = scenario === 'large' || scenario === 'verifying';
    const units = isSize ? 'MB' : `${unit}${point.x === 1 ? '' : 's'}`;
    const setup = `${whole(point.x)} ${units}, ${point.store}`;
    const [measured, base] = [WITH_BACKUP, WITHOUT_BACKUP].map((system) => ({ system, figure }));
    const ratio = ratioOf(point, measured!, base!);
    const without = ratio === null ? '' : cell(figureOf(point, WITHOUT_BACKUP, figure), format);
    const cells = [without, cell(figureOf(point, WITH_BACKUP, figure), format)];
    lines.push(row(title, setup, ...cells, cell(ratio, hundredths)));
  }
  return lines;
}
