// Reads CPU time, memory, CPU pressure and event-loop delay, which help to explain latencies.
// Requires Linux.
import fs from 'node:fs';

const DELAY = 'conclave_event_loop_delay_seconds';
const IDLE = 3;
const TICKS_PER_SECOND = 100;
const NS_PER_SECOND = 1e9;

/** Returns the machine's cumulative idle and total CPU ticks and its CPU stall time in seconds. */
export function pressureNow() {
  try {
    const ticks = fs.readFileSync('/proc/stat', 'utf8').split('\n')[0].trim().split(/\s+/).slice(1);
    const waited = /^some .*total=(\d+)/m.exec(fs.readFileSync('/proc/pressure/cpu', 'utf8'));
    return {
      atMs: performance.now(),
      idle: Number(ticks[IDLE]),
      all: ticks.reduce((sum, part) => sum + Number(part), 0),
      waited: Number(waited?.[1] ?? NaN) / 1e6,
    };
  } catch {
    return null;
  }
}

/**
 * Returns the user and system time of a process, including its threads. Throws if it has exited.
 */
export function cpuSeconds(pid) {
  const stat = fs.readFileSync(`/proc/${pid}/stat`, 'utf8');
  // The process name may contain spaces and parentheses.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}

/** Returns the CPU time of a process's live threads with nanosecond resolution. */
export function threadSeconds(pid) {
  const tasks = `/proc/${pid}/task`;
  const ran = (task) => fs.readFileSync(`${tasks}/${task}/schedstat`, 'utf8').split(' ')[0];
  const all = fs.readdirSync(tasks).reduce((sum, task) => sum + Number(ran(task)), 0);
  return all / NS_PER_SECOND;
}

export const residentMib = (pid) => statusMib(pid, 'VmRSS');
export const peakResidentMib = (pid) => statusMib(pid, 'VmHWM');

function statusMib(pid, field) {
  const text = fs.readFileSync(`/proc/${pid}/status`, 'utf8');
  return Math.round(Number(new RegExp(`${field}:\\s+(\\d+)`).exec(text)[1]) / 1024);
}

/** Describes the interval between two results of `pressureNow`. */
export function pressureText(before, after) {
  if (before === null || after === null) return '';
  const idle = (after.idle - before.idle) / (after.all - before.all);
  const waited = (after.waited - before.waited) / ((after.atMs - before.atMs) / 1_000);
  return `idle ${percent(idle)}, CPU pressure ${percent(waited)}`;
}

/** Parses the histogram of each second's worst event-loop delay from `/metrics`. Empty for etcd. */
export function loopDelays(metrics) {
  const rows = metrics.matchAll(new RegExp(`^${DELAY}_bucket\\{le="([^"]+)"\\} (\\d+)$`, 'gm'));
  return [...rows].map(([, le, count]) => ({ le: Number(le), count: Number(count) }));
}

/** Returns the upper bound, in milliseconds, of the median bucket between two histograms. */
export function loopText(before, after) {
  const grown = after.map(({ le, count }, i) => ({ le, count: count - (before[i]?.count ?? 0) }));
  const seconds = grown.at(-1)?.count ?? 0;
  if (seconds === 0) return '-';
  const found = grown.find(({ count }) => count >= seconds / 2);
  return `${(found.le * 1_000).toFixed(0)}`;
}

function percent(part) {
  return `${(100 * part).toFixed(0)} %`;
}
