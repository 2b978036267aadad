/** The isolation scenarios, in order of execution, and their section of the benchmarks page. */
import {
  type Publication,
  cell,
  digits,
  head,
  machineLine,
  paragraphs,
  row,
  whole,
} from '../page.js';
import { GATEWAY, OURS, type Point, type Results, figureOf, peerOf } from '../results.js';
import type { AGGRESSORS } from './aggressors.js';

export const SYNC_DELAY_MS = 200;
/** A scenario is stopped if a server process or its duration exceeds these limits. */
export const MEMORY_MIB_MAX = 6 * 1_024;
export const TRIAL_MS_MAX = 150_000;

export type Cause =
  | { readonly aggressor: keyof typeof AGGRESSORS; readonly hasAuth?: true }
  | { readonly slowDisk: 'leader' | 'follower' };

/** Formats a figure over all rounds. Returns null if a round did not produce it. */
export type FigureText = (figure: string, format: (n: number) => string) => string | null;

export interface Scenario {
  readonly title: string;
  readonly cause: Cause;
  readonly isConclaveOnly?: boolean;
  readonly outcome: (text: FigureText) => string;
}

const writes = (text: FigureText): string =>
  `${text('perSecond', whole)} writes/s, ${text('rejectedPerSecond', whole)} rejected/s`;
const seconds = (text: FigureText, figure: string): string | null =>
  text(figure, (n) => `${digits(n)} s`);
const completion = (text: FigureText): string =>
  `${text('rejected', whole) === '0' ? 'done' : 'failed'} after ${seconds(text, 'seconds')}`;
const recovery = (text: FigureText): string => {
  const time = seconds(text, 'recoverySeconds');
  return time === null ? 'did not recover' : `recovered after ${time}`;
};

export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  flood: { title: '2,000 writers of 1 KiB', cause: { aggressor: 'flood' }, outcome: writes },
  'flood-auth': {
    title: 'The same writers, with authentication',
    cause: { aggressor: 'flood', hasAuth: true },
    outcome: writes,
  },
  'full-prefix': {
    title: 'The same writers on a full prefix',
    cause: { aggressor: 'fullPrefix' },
    isConclaveOnly: true,
    outcome: writes,
  },
  listers: {
    title: '100 listers of 40 MB',
    cause: { aggressor: 'listers' },
    outcome: (text) => `${text('mbPerSecond', whole)} MB/s`,
  },
  watcher: {
    title: 'Watcher 500,000 revisions behind',
    cause: { aggressor: 'watcher' },
    outcome: (text) => `${text('perSecond', whole)} events/s`,
  },
  delete: {
    title: 'Delete of 600,000 keys',
    cause: { aggressor: 'largeDelete' },
    outcome: completion,
  },
  revoke: {
    title: 'Revocation of a lease with 600,000 keys',
    cause: { aggressor: 'largeRevoke' },
    outcome: completion,
  },
  expiry: {
    title: 'Expiry of 40,000 leases',
    cause: { aggressor: 'expiry' },
    outcome: (text) =>
      `lock late by ${seconds(text, 'lockLateSeconds') ?? 'over 40 s'}, ` +
      `last lease by ${seconds(text, 'seconds') ?? 'over 40 s'}`,
  },
  'slow-leader': {
    title: `${SYNC_DELAY_MS} ms per sync on the leader`,
    cause: { slowDisk: 'leader' },
    isConclaveOnly: true,
    outcome: recovery,
  },
  'slow-follower': {
    title: `${SYNC_DELAY_MS} ms per sync on a follower`,
    cause: { slowDisk: 'follower' },
    isConclaveOnly: true,
    outcome: recovery,
  },
};

/** `x` is the value of `--scale`. */
export interface IsolationPoint extends Point {
  members: number;
}

const COLUMNS: readonly (readonly [figure: string, title: string, format: typeof whole])[] = [
  ['errors', 'Errors', whole],
  ['lostLeases', 'Lost leases', whole],
  ['elections', 'Elections', whole],
  ['p99Ms', 'p99 (ms)', digits],
  ['p99Ratio', 'p99 / quiet', digits],
  ['longestMs', 'Longest wait (ms)', whole],
  ['memoryMib', 'Memory (MiB)', whole],
];
const FAILURES = {
  outOfMemory: `exceeded ${MEMORY_MIB_MAX / 1_024} GiB`,
  timedOut: `exceeded ${TRIAL_MS_MAX / 1_000} s`,
  failed: 'failed',
};

export function table(results: Pick<Results<IsolationPoint>, 'scenarios'>): string[] {
  const lines = head('Scenario', 'System', ...COLUMNS.map(([, title]) => title), 'Outcome');
  for (const [name, scenario] of Object.entries(SCENARIOS)) {
    const point = results.scenarios[name]?.[0];
    if (point === undefined) continue;
    const isStandard = point.x === 1 && point.members === 3;
    const size = isStandard ? '' : ` (\`--scale ${point.x} --members ${point.members}\`)`;
    const systems = [OURS, GATEWAY, peerOf(results) ?? ''].filter((system) => system in point.runs);
    systems.forEach((system, i) => {
      lines.push(
        row(i === 0 ? scenario.title + size : '', system, ...cells(scenario, point, system)),
      );
    });
  }
  return lines;
}

/** The figures come from the rounds that completed. The last cell counts the others. */
function cells(scenario: Scenario, point: Point, system: string): string[] {
  const runs = point.runs[system]!;
  const completed = runs.filter((run) => 'p99Ms' in run);
  const text: FigureText = (figure, format) =>
    cell(figureOf({ ...point, runs: { [system]: completed } }, system, figure), format) || null;
  const failures = Object.entries(FAILURES).flatMap(([figure, description]) => {
    const count = runs.filter((run) => figure in run).length;
    return count === 0 ? [] : [`${description} in ${count} of ${runs.length} rounds`];
  });
  const outcome = [...(completed.length > 0 ? [scenario.outcome(text)] : []), ...failures];
  return [...COLUMNS.map(([figure, , format]) => text(figure, format) ?? ''), outcome.join('; ')];
}

export const ISOLATION: Publication<IsolationPoint> = {
  name: 'isolation',
  sections: (all) => [{ marker: 'isolation', lines: paragraphs(machineLine(all), table(all)) }],
};
