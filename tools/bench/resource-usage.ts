/** Reads the CPU time, memory and disk use of a server. Requires Linux. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { sum } from './results.js';

const TICKS_PER_SECOND = 100;
const BLOCK_BYTES = 512;

/** Returns the user and system time of a process. Throws if it has exited. */
export function cpuSeconds(pid: number): number {
  const stat = fs.readFileSync(`/proc/${pid}/stat`, 'utf8');
  // The process name may contain spaces and parentheses.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}

/** Returns the CPU time of a process's live threads with nanosecond resolution. */
export function threadSeconds(pid: number): number {
  return sum(fs.readdirSync(`/proc/${pid}/task`).map((task) => taskSeconds(pid, task)));
}

/** Returns the CPU time of the thread that runs the event loop of a Node.js process. */
export function mainThreadSeconds(pid: number): number {
  return taskSeconds(pid, String(pid));
}

function taskSeconds(pid: number, task: string): number {
  return parseInt(fs.readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'utf8')) / 1e9;
}

/** Returns a function that reports the CPU time that `pids` have used since this call. */
export function cpuMeter(pids: readonly number[], read = cpuSeconds): () => number {
  const before = sum(pids.map(read));
  return () => sum(pids.map(read)) - before;
}

/** Returns the current (`VmRSS`) or peak (`VmHWM`) resident size, or 0 if the process has exited. */
export function residentMib(pid: number, field: 'VmRSS' | 'VmHWM' = 'VmRSS'): number {
  try {
    const status = fs.readFileSync(`/proc/${pid}/status`, 'utf8');
    return Math.round(Number(new RegExp(`${field}:\\s+(\\d+)`).exec(status)![1]) / 1024);
  } catch {
    return 0;
  }
}

/** Resets `VmHWM` to the current resident size. */
export function resetPeakMemory(pid: number): void {
  fs.writeFileSync(`/proc/${pid}/clear_refs`, '5');
}

/** Returns the allocated size of a directory. Hard links count once. */
export function diskMb(directory: string): number {
  const blocks = new Map<number, number>();
  const visit = (file: string): void => {
    try {
      const stat = fs.lstatSync(file);
      blocks.set(stat.ino, stat.blocks);
      if (stat.isDirectory()) for (const name of fs.readdirSync(file)) visit(path.join(file, name));
    } catch (error) {
      // The member deletes files while it runs.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  };
  visit(directory);
  return (sum([...blocks.values()]) * BLOCK_BYTES) / 1e6;
}
