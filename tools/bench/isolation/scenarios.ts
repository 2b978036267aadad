/** The scenarios, in order of execution, and how the report describes each. */
import { digits, whole } from '../report/page.cjs';
import type { AGGRESSORS } from './aggressors.js';

export const SYNC_DELAY_MS = 200;
/** A scenario is stopped if a server process or its duration exceeds these limits. */
export const MEMORY_MIB_MAX = 6 * 1_024;
export const TRIAL_MS_MAX = 150_000;

export type Cause =
  | { readonly aggressor: keyof typeof AGGRESSORS }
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
const recovery = (text: FigureText): string => {
  const time = seconds(text, 'recoverySeconds');
  return time === null ? 'did not recover' : `recovered after ${time}`;
};

export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  flood: { title: '2,000 writers of 1 KiB', cause: { aggressor: 'flood' }, outcome: writes },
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
    outcome: (text) =>
      `${text('rejected', whole) === '0' ? 'done' : 'failed'} after ${seconds(text, 'seconds')}`,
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
