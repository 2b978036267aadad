/** The `report` and `recovery` commands. The systems alternate, so that machine noise affects all. */
import { setTimeout as sleep } from 'node:timers/promises';
import { SERVER_FLAGS, programsOf } from '../cluster.js';
import { type Options, defineCommand, log, messageOf, selection } from '../../command.js';
import { KeySpace } from '../key-load.js';
import { type Publication, RESULT_FLAGS, figuresText, measureOrPublish, publish } from '../page.js';
import { OURS, type Point, type ResultsFile } from '../results.js';
import { DEFAULT_SETTINGS, MEASURES, type Measure, type Settings } from './measures.js';
import {
  RECOVERY_ROWS,
  RECOVERY_SCENARIOS,
  REPORT_ROWS,
  REPORT_SCENARIOS,
  type Row,
  type Scenario,
} from './scenarios.js';
import { PEER, Stage, baselineOf, passesOf } from './stage.js';
import { RECOVERY, REPORT, baselineTable } from './tables.js';

const FLAGS = {
  peer: ['etcd', 'The etcd to compare with'],
  against: ['', 'Compare with this conclave-node bundle instead, and do not update the manual'],
  only: ['', 'Measure only these comma-separated rows or scenarios'],
  rounds: [0, 'Rounds per row, instead of 5 for most rows'],
  quick: [false, 'Run a short smoke test, and do not update the manual'],
  ...SERVER_FLAGS,
  ...RESULT_FLAGS,
} as const;
type ReportOptions = Options<typeof FLAGS>;

const FIRST_ROUND = { seconds: 0.5, warmupSeconds: 0 };
/**
 * Two builds share the machine, so that changes in its speed affect both. Their rounds are long enough to
 * include flushes and full garbage collections, which would otherwise decide a round.
 */
const PAIRED = { seconds: 4 };
const QUICK_MAX: Partial<Settings> = {
  rounds: 1,
  seconds: 0.3,
  compileSeconds: 0.1,
  settleSeconds: 0,
  keys: 500,
  watchers: 1_000,
  deliveries: 10_000,
};

export const report = defineCommand('Measure throughput, latency and memory', FLAGS, (options) =>
  runSuite(REPORT_SCENARIOS, REPORT_ROWS, REPORT, options),
);

export const recovery = defineCommand('Measure backup, restore and restart', FLAGS, (options) =>
  runSuite(RECOVERY_SCENARIOS, RECOVERY_ROWS, RECOVERY, options),
);

function runSuite(
  scenarios: Readonly<Record<string, Scenario>>,
  rows: readonly Row[],
  publication: Publication<Point>,
  options: ReportOptions,
): Promise<void> {
  const { against, only, quick, root } = options;
  const [rowIds, scenarioIds] = [rows.map(({ id }) => id), Object.keys(scenarios)];
  const known = [...new Set([...rowIds, ...scenarioIds])];
  const selected = selection('only', only, known, against === '' ? scenarioIds : rowIds).map(
    (id) => rows.find((row) => row.id === id)?.scenario ?? id,
  );
  return measureOrPublish(publication, options, async (file) => {
    const [ours, other] = programsOf({ ...options, stores: 'conclave,etcd' });
    let stage: Stage | undefined;
    const failed = new Set<string>();
    const steps = passesOf(against).flatMap((isSwapped) =>
      Object.entries(scenarios).map(([id, scenario]) => ({ id, scenario, isSwapped })),
    );
    for (const { id, scenario, isSwapped } of steps) {
      if (!selected.includes(id) || failed.has(id)) continue;
      if (stage?.setup !== scenario.stage || stage.isSwapped !== isSwapped) {
        await stage?.stop();
        stage = new Stage(scenario.stage, ours!, other!, isSwapped);
      }
      try {
        await runScenario(id, scenario, stage, options, file);
      } catch (error) {
        // The other scenarios still run, on new clusters.
        log(`${id} FAILED: ${messageOf(error)}`);
        process.exitCode = 1;
        failed.add(id);
        delete file.results.scenarios[id];
        await stage.stop();
        stage = undefined;
      }
    }
    await stage?.stop();
    if (against !== '') return baselineTable(file.results, rows);
    if (!quick) publish(publication, file.results, root);
    return publication.sections(file.results).flatMap(({ lines }) => lines);
  });
}

async function runScenario(
  id: string,
  scenario: Scenario,
  stage: Stage,
  options: ReportOptions,
  file: ResultsFile,
): Promise<void> {
  const measure: Measure = MEASURES[scenario.measure];
  const builds = (scenario.systems ?? [OURS, PEER]).map((name) => {
    if (name === PEER) return options.against === '' ? [stage.other.name] : [];
    if (options.against === '') return [name];
    return stage.isSwapped ? [baselineOf(name), name] : [name, baselineOf(name)];
  });
  const names = builds.flat();
  const isPaired = options.against !== '' && measure.prepare === 'round';
  /** The systems of a group are under load at the same time. */
  const groups = measure.isConcurrent ? [names] : isPaired ? builds : names.map((name) => [name]);
  const settings = settingsOf(scenario, options, isPaired);
  const keys = new KeySpace(settings.keys, settings.valueBytes);
  const run = async (name: string, changes = {}) =>
    measure.run(await stage.system(name), { ...settings, ...changes }, keys);
  for (const name of names) await stage.system(name);
  if (!measure.isEmpty) await stage.fill(names, keys, settings.compileSeconds);
  if (measure.prepare === 'pause') await sleep(settings.settleSeconds * 1_000);
  for (const group of measure.prepare === 'round' ? groups : []) {
    await Promise.all(
      group.map((name) => run(name, isPaired && !options.quick ? {} : FIRST_ROUND)),
    );
  }
  const record = async (name: string): Promise<void> => {
    const figures = await run(name);
    file.record(id, { x: null }, name, figures);
    log(`${id}, ${name}: ${figuresText(figures)}`);
  };
  for (let round = 0; round < settings.rounds / passesOf(options.against).length; round++) {
    for (const group of groups) await Promise.all(group.map(record));
  }
  if (measure.isEmpty) return;
  for (const name of names) await keys.expectStored(await stage.system(name), keys.count);
}

function settingsOf(scenario: Scenario, options: ReportOptions, isPaired: boolean): Settings {
  const settings = {
    ...DEFAULT_SETTINGS,
    ...(isPaired && PAIRED),
    ...scenario.settings,
    ...(options.rounds > 0 && { rounds: options.rounds }),
  };
  for (const name of options.quick ? (Object.keys(QUICK_MAX) as (keyof Settings)[]) : []) {
    settings[name] = Math.min(settings[name], QUICK_MAX[name]!);
  }
  return settings;
}
