/** The `commands` command: whole runs of `conclavectl`, against etcd's tools and against another build. */
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { type Options, defineCommand, log } from '../../command.js';
import { Cluster, type Program, SERVER_FLAGS, programsOf } from '../cluster.js';
import { RESULT_FLAGS, figuresText, measureOrPublish, whole } from '../page.js';
import { cpuMeter } from '../resource-usage.js';
import { type Figures, type ResultsFile } from '../results.js';
import { COMMANDS, type TITLES, table } from './report.js';
import { type CommandCost, timeCommand } from './timed-command.js';

const FLAGS = {
  keys: [200_000, 'Keys in the store, with values of 256 bytes'],
  rounds: [3, 'Rounds on new members, which alternate between the systems'],
  starts: [5, 'Runs of get and lock in each round'],
  peer: ['', 'Also measure the tools of this etcd'],
  against: ['', 'Also measure this conclave-node bundle, and the conclavectl next to it'],
  ...SERVER_FLAGS,
  ...RESULT_FLAGS,
} as const;
type Settings = Options<typeof FLAGS>;

const PREFIX = 'app/';
const FOLDER_KEYS = 5_000;
/** Shows whether the memory of `import` grows with its file. */
const LARGE_FILE_FACTOR = 4;

/** What the rounds of all systems share. */
interface Run {
  readonly options: Settings;
  readonly file: ResultsFile;
  /** This build. Its `conclavectl` also fills etcd, whose tools cannot import. */
  readonly ours: Program;
  readonly input: string;
  readonly largeInput: string;
  readonly emptyScript: string;
}

export const commands = defineCommand("Compare conclavectl with etcd's tools", FLAGS, (options) =>
  measureOrPublish(COMMANDS, options, async (file) => {
    const programs = programsOf({ ...options, against: '' });
    const ours = programs[0]!;
    if (options.against) programs.push(programsOf(options)[1]!);
    const folder = fs.mkdtempSync(path.join(options.dir, 'conclave-commands-'));
    process.once('exit', () => fs.rmSync(folder, { recursive: true, force: true }));
    const input = writeConsulExport(path.join(folder, 'keys.json'), options.keys);
    const largeKeys = LARGE_FILE_FACTOR * options.keys;
    const largeInput = writeConsulExport(path.join(folder, 'large.json'), largeKeys);
    const emptyScript = path.join(folder, 'empty.js');
    fs.writeFileSync(emptyScript, '');
    const run = { options, file, ours, input, largeInput, emptyScript };
    for (let round = 0; round < options.rounds; round++) {
      await measureRound(run, round % 2 === 0 ? programs : programs.toReversed(), round === 0);
    }
    return table(file.results);
  }),
);

/** The systems alternate after each command, so that a change in the machine's speed affects all. */
async function measureRound(run: Run, programs: readonly Program[], isFirst: boolean) {
  const clusters: Cluster[] = [];
  for (const program of programs) clusters.push(await Cluster.start(program, { members: 1 }));
  const systems = clusters.map((cluster) => new System(run, cluster));
  for (const system of systems) await system.writeCodeCache();
  for (let start = 0; start < run.options.starts; start++) {
    for (const system of systems) await system.measureStart('get', 'a');
    for (const system of systems) await system.measureStart('lock', 'name', 'true');
  }
  for (const step of ['import', 'save', 'restore', 'rollback'] as const)
    for (const system of systems) await system[step]();
  // Earlier builds refuse a Consul export of this size.
  if (isFirst) await systems[programs.indexOf(run.ours)]!.validateLarge();
  await Promise.all(clusters.map((cluster) => cluster.stop()));
}

/** Writes the indented format of `consul kv export`, and returns `file`. */
function writeConsulExport(file: string, keys: number): string {
  for (let first = 0; first < keys; first += FOLDER_KEYS) {
    const entries = Array.from({ length: Math.min(FOLDER_KEYS, keys - first) }, (_, i) => {
      const value = btoa(randomBytes(128).toString('hex'));
      return { key: `${PREFIX}${first / FOLDER_KEYS}/${i}`, flags: 0, value };
    });
    const items = JSON.stringify(entries, null, '\t').slice(1, -2);
    fs.appendFileSync(file, (first === 0 ? '[' : ',') + items);
  }
  fs.appendFileSync(file, '\n]\n');
  return file;
}

/** The commands of one system, on its member. */
class System {
  readonly #run: Run;
  readonly #cluster: Cluster;
  readonly #folder: string;
  readonly #keys: number;
  /** `conclavectl` or `etcdctl`, with the member as its endpoint. */
  readonly #client: readonly string[];
  readonly #conclavectl: readonly string[];

  constructor(run: Run, cluster: Cluster) {
    const { program, harness, first } = cluster;
    const endpoints = `--endpoints=${first.clientUrl}`;
    this.#run = run;
    this.#cluster = cluster;
    this.#folder = harness.directory;
    this.#keys = run.options.keys;
    this.#client = [...program.saveCommand, endpoints];
    this.#conclavectl = program.isConclave ? this.#client : [...run.ours.saveCommand, endpoints];
  }

  /** An installation has the code cache of this command. */
  async writeCodeCache(): Promise<void> {
    await this.#time([...this.#conclavectl, 'put', 'a', 'b']);
  }

  async measureStart(id: 'get' | 'lock', ...args: string[]): Promise<void> {
    const { isConclave } = this.#cluster.program;
    const empty = isConclave ? await this.#time([this.#client[0]!, this.#run.emptyScript]) : null;
    const { ms, peakMib } = await this.#time([...this.#client, id, ...args]);
    // CPU times have a resolution of 10 ms, which is too coarse here.
    this.#record(id, null, { ms, peakMib, beyondNodeMs: empty && ms - empty.ms });
  }

  async import(): Promise<void> {
    const command = [...this.#conclavectl, 'import', this.#run.input];
    const cost = await this.#time(command, `${whole(this.#keys)} keys written, 0 unchanged`);
    if (this.#cluster.program.isConclave) this.#record('import', this.#keys, cost);
  }

  async save(): Promise<void> {
    const command = [...this.#client, 'snapshot', 'save', `${this.#folder}/backup.db`];
    this.#record('save', this.#keys, await this.#time(command));
  }

  async restore(): Promise<void> {
    const args = [`${this.#folder}/backup.db`, `--data-dir=${this.#folder}/restored`];
    const command = [...this.#cluster.program.restoreCommand, 'snapshot', 'restore', ...args];
    this.#record('restore', this.#keys, await this.#time(command));
  }

  async rollback(): Promise<void> {
    if (!this.#cluster.program.isConclave) return;
    const revision = await this.#cluster.first.connection.revision();
    await this.#time([...this.#client, 'del', '--prefix', PREFIX]);
    const command = [...this.#client, 'rollback', PREFIX, `--to-revision=${revision}`, '--yes'];
    const cost = await this.#time(command, `${whole(this.#keys)} keys restored, 0 deleted`);
    this.#record('rollback', this.#keys, cost);
  }

  async validateLarge(): Promise<void> {
    const command = [...this.#client, 'import', this.#run.largeInput, '--prefix=none/'];
    this.#record('validate-large', LARGE_FILE_FACTOR * this.#keys, await this.#time(command));
  }

  /** The CPU time includes the member's. */
  async #time(command: readonly string[], lastLine?: string): Promise<CommandCost> {
    const memberSeconds = cpuMeter([this.#cluster.first.process.pid]);
    const cost = await timeCommand(command, this.#folder, lastLine);
    return { ...cost, cpuMs: cost.cpuMs + 1_000 * memberSeconds() };
  }

  #record(id: keyof typeof TITLES, keys: number | null, figures: Figures): void {
    const { name } = this.#cluster.program;
    log(`${name}, ${id}: ${figuresText(figures)}`);
    this.#run.file.record(id, { x: keys }, name, figures);
  }
}
