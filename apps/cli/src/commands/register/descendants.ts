/**
 * Finds the processes that a command has started, so that a signal that ends only a wrapper script does not
 * leave the service running. A separate process group would also do that, but it would take the command out
 * of reach of the terminal, and of a supervisor that kills its own group.
 *
 * It reads `/proc`, and finds nothing on other systems than Linux.
 */
import { readFileSync, readdirSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';

const POLL_MS = 50;
const KILL_AFTER_MS = 10_000;

interface RunningProcess {
  readonly pid: number;
  readonly parent: number;
  /** Includes the start time, because the system reuses process IDs. */
  readonly identity: string;
}

export class Descendants {
  #known = new Set<string>();

  /** Records the processes below `pid`. Call it while `pid` runs, because orphans get a new parent. */
  record(pid: number): void {
    this.#refresh(pid);
  }

  /** Ends the recorded processes. A parent receives SIGTERM first, so that it can stop its own workers. */
  async end(): Promise<void> {
    const killAt = performance.now() + KILL_AFTER_MS;
    const signaled = new Set<string>();
    while (this.#known.size > 0) {
      const running = this.#refresh(null);
      if (performance.now() > killAt) return running.forEach(({ pid }) => send(pid, 'SIGKILL'));
      const pids = new Set(running.map(({ pid }) => pid));
      for (const { pid, parent, identity } of running) {
        if (pids.has(parent) || signaled.has(identity)) continue;
        signaled.add(identity);
        send(pid, 'SIGTERM');
      }
      if (running.length > 0) await pause(POLL_MS);
    }
  }

  #refresh(root: number | null): RunningProcess[] {
    const all = listProcesses();
    const found = new Set(
      all.filter(({ parent, identity }) => parent === root || this.#known.has(identity)),
    );
    // The iteration also visits the entries that it adds.
    for (const { pid } of found) for (const one of all) if (one.parent === pid) found.add(one);
    this.#known = new Set([...found].map(({ identity }) => identity));
    return [...found];
  }
}

function listProcesses(): RunningProcess[] {
  const names = orNull(() => readdirSync('/proc')) ?? [];
  return names.flatMap((name) => {
    const stat = /^\d+$/.test(name) && orNull(() => readFileSync(`/proc/${name}/stat`, 'latin1'));
    if (!stat) return [];
    // These are the fields from the third on. The second is the name, which may contain any character.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    if (fields[0] === 'Z') return [];
    return { pid: Number(name), parent: Number(fields[1]), identity: `${name} ${fields[19]}` };
  });
}

function send(pid: number, signal: NodeJS.Signals): void {
  orNull(() => process.kill(pid, signal));
}

/** A process can exit at any time, or belong to another user. */
function orNull<T>(action: () => T): T | null {
  try {
    return action();
  } catch {
    return null;
  }
}
