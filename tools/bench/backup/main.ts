/** The `backup` command: measures the cost of continuous backup, its replay and its loss window. */
import * as os from 'node:os';
import * as path from 'node:path';
import { Flags, UsageError } from '../kubernetes/flags.js';
import { figuresText } from '../kubernetes/report.js';
import { ResultsFile, readResults } from '../kubernetes/saved-results.js';
import { newDirectory } from '../local.mjs';
import type { Figures } from '../report/results.cjs';
import { BackupCluster } from './backup-cluster.js';
import { measureLoss, measureReplay, measureWrites } from './measurements.js';
import { type BackupPoint, WITHOUT_BACKUP, WITH_BACKUP, publish, table } from './report.js';

const DOCS = path.join(__dirname, '../../../docs');
const SCENARIOS = ['writes', 'replay', 'loss'] as const;
const FLAG_NAMES = [
  ...['only', 'url', 'key-file', 'members', 'rounds', 'seconds', 'revisions', 'kills'],
  ...['from', 'docs'],
];
const MEMBERS_MAX = 7;
const REVISIONS_MAX = 100_000_000;

const USAGE = `Usage: npm run bench -- backup [FLAGS]

Scenarios:
  writes                Throughput, p99 and store requests, with and without --backup-url
  replay                Time to restore a backup by replaying --revisions
  loss                  Acknowledged writes that are missing after all members are killed

  --only A,B            Scenarios to run (all)
  --url URL             Store for the archives (a directory next to the data directories). Each
                        cluster writes under a new prefix, which is not removed afterward.
  --key-file FILE       Encrypt the archives with this key
  --members N           Cluster size for writes and loss (3)
  --rounds N            Pairs of rounds for writes (7)
  --seconds S           Duration of each load (2)
  --revisions N         Revisions to replay (1000000)
  --kills N             Rounds for loss (5)
  --node FILE           The conclave-node bundle (dist/conclave-node.js)
  --node-flags="..."    Additional flags for the members
  --dir DIR             Parent of the data directories (a temporary directory)
  --json FILE           Results, updated after each round (a new temporary file)
  --from FILE           Measure nothing; update the benchmarks page from FILE
  --docs DIR            The manual that --from updates (docs)
`;

/** Returns the exit code. Passes a cleanup function to `onStart`. */
export async function main(
  args: string[],
  onStart: (stop: () => Promise<void>) => void,
): Promise<number> {
  const flags = new Flags(args, FLAG_NAMES);
  if (flags.has('help')) console.log(USAGE);
  else if (flags.has('from')) publish(readResults(flags.text('from')), flags.text('docs', DOCS));
  else {
    // The members and the restore inherit this, so they never query an instance metadata service.
    process.env['AWS_EC2_METADATA_DISABLED'] ??= 'true';
    const benchmark = new Benchmark(flags);
    onStart(() => benchmark.stopClusters());
    await benchmark.run();
  }
  return 0;
}

class Benchmark {
  readonly #flags: Flags;
  readonly #options: ReturnType<typeof readOptions>;
  readonly #file: ResultsFile<BackupPoint>;
  readonly #startMs = performance.now();
  readonly #running: BackupCluster[] = [];

  constructor(flags: Flags) {
    this.#flags = flags;
    this.#options = readOptions(flags);
    this.#file = new ResultsFile(this.#options.fileName);
  }

  async run(): Promise<void> {
    const { scenarios, fileName } = this.#options;
    if (scenarios.includes('writes')) await this.#writes();
    if (scenarios.includes('replay')) await this.#replay();
    if (scenarios.includes('loss')) await this.#loss();
    console.log(['', ...table(this.#file.results), '', `Saved in ${fileName}`].join('\n'));
  }

  async stopClusters(): Promise<void> {
    await Promise.all(this.#running.splice(0).map((system) => system.stop()));
  }

  async #writes(): Promise<void> {
    const { members, rounds, seconds, url } = this.#options;
    const pair = [
      [WITHOUT_BACKUP, await this.#start(members, null)],
      [WITH_BACKUP, await this.#start(members, url)],
    ] as const;
    for (const [, system] of pair) await measureWrites(system, seconds);
    for (let round = 0; round < rounds; round++) {
      // Alternate the order, so that neither cluster always follows the other's background work.
      for (const [name, system] of round % 2 === 0 ? pair : pair.toReversed()) {
        this.#record('writes', members, name, round, await measureWrites(system, seconds));
      }
    }
    await this.stopClusters();
  }

  async #replay(): Promise<void> {
    const { revisions, url } = this.#options;
    const figures = await measureReplay(await this.#start(1, url), revisions);
    this.#record('replay', revisions, WITH_BACKUP, 0, figures);
    await this.stopClusters();
  }

  async #loss(): Promise<void> {
    const { members, kills, seconds, url } = this.#options;
    for (let round = 0; round < kills; round++) {
      const figures = await measureLoss(await this.#start(members, url), seconds);
      this.#record('loss', members, WITH_BACKUP, round, figures);
      await this.stopClusters();
    }
  }

  async #start(members: number, url: string | null): Promise<BackupCluster> {
    const directory = newDirectory({ dir: this.#flags.text('dir') }, console.log);
    const setup = { program: this.#flags.conclave(), members, url, keyFile: this.#options.keyFile };
    const system = new BackupCluster(directory, setup);
    this.#running.push(system);
    await system.start();
    return system;
  }

  #record(scenario: string, x: number, system: string, round: number, figures: Figures): void {
    const elapsed = ((performance.now() - this.#startMs) / 1_000).toFixed(0).padStart(4);
    console.log(
      `${elapsed} s  ${system}, round ${round + 1}, ${scenario}: ${figuresText(figures)}`,
    );
    this.#file.record(scenario, { x, store: this.#options.store }, system, round, figures);
  }
}

function readOptions(flags: Flags) {
  const scenarios = flags.list('only', SCENARIOS);
  if (scenarios.length === 0 || scenarios.some((name) => !SCENARIOS.some((one) => one === name))) {
    throw new UsageError(`--only must be among ${SCENARIOS.join(', ')}, got ${flags.text('only')}`);
  }
  const [url, keyFile] = [flags.text('url'), flags.text('key-file')];
  const scheme = url === '' ? 'file' : /^(file|s3):\/\//.exec(url)?.[1];
  if (scheme === undefined || (url !== '' && !URL.canParse(url))) {
    throw new UsageError(`--url must be a file:// or s3:// URL, got ${url}`);
  }
  return {
    scenarios,
    url,
    keyFile,
    store: keyFile === '' ? scheme : `${scheme}, encrypted`,
    members: flags.integer('members', 3, 1, MEMBERS_MAX),
    rounds: flags.integer('rounds', 7),
    seconds: flags.positive('seconds', 2),
    revisions: flags.integer('revisions', 1_000_000, 1, REVISIONS_MAX),
    kills: flags.integer('kills', 5),
    fileName: flags.text('json', path.join(os.tmpdir(), `conclave-backup-${Date.now()}.json`)),
  };
}
