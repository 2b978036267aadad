/** Finds and signals processes. It reads `/proc`, and finds nothing on other systems than Linux. */
import { closeSync, openSync, readFileSync, readSync, readdirSync } from 'node:fs';

/** Fits any `/proc/PID/stat`. That file reports no size, so `readFileSync` would allocate 64 KiB for it. */
const STAT_BUFFER = Buffer.allocUnsafe(2_048);

export interface RunningProcess {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  /** True if it receives the signals that are typed on its terminal. */
  readonly isInForeground: boolean;
  /** Includes the start time, because the system reuses process IDs. */
  readonly identity: string;
}

/** Returns the selected processes and their descendants. */
export function findProcesses(isRoot: (one: RunningProcess) => boolean): RunningProcess[] {
  const names = (orNull(() => readdirSync('/proc')) ?? []).filter((name) => /^\d+$/.test(name));
  const all = names.flatMap((name) => readProcess(Number(name)) ?? []);
  const found = new Set(all.filter(isRoot));
  // The iteration also visits the entries that it adds.
  for (const { pid } of found) for (const one of all) if (one.parent === pid) found.add(one);
  return [...found];
}

/** Returns null if the process has exited. */
export function readProcess(pid: number): RunningProcess | null {
  const stat = orNull(() => readStat(pid));
  if (!stat) return null;
  // These are the fields from the third on. The second is the name, which may contain any character.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const [state, parent, group, session, , foregroundGroup] = fields;
  if (state === 'Z') return null;
  return {
    pid,
    parent: Number(parent),
    group: Number(group),
    session: Number(session),
    isInForeground: foregroundGroup === group,
    identity: `${pid} ${fields[19]}`,
  };
}

function readStat(pid: number): string {
  const fd = openSync(`/proc/${pid}/stat`, 'r');
  try {
    return STAT_BUFFER.toString('latin1', 0, readSync(fd, STAT_BUFFER));
  } finally {
    closeSync(fd);
  }
}

/** Reports whether a process was started with this `NAME=VALUE` in its environment. */
export function hasVariable(pid: number, variable: string): boolean {
  const environment = orNull(() => readFileSync(`/proc/${pid}/environ`, 'utf8'));
  return environment?.split('\0').includes(variable) === true;
}

/** Returns false if no process has received the signal. A negative `pid` is a process group. */
export function sendSignal(pid: number, signal: NodeJS.Signals | 0): boolean {
  return orNull(() => process.kill(pid, signal)) !== null;
}

/** A process can exit at any time, or belong to another user. */
function orNull<T>(action: () => T): T | null {
  try {
    return action();
  } catch {
    return null;
  }
}
