/**
 * Finds the processes that a command has started, so that a signal that ends only a wrapper script does not
 * leave the service running. A separate process group would also do that, but it would take the command out
 * of reach of the terminal, and of a supervisor that kills its own group.
 */
import { setTimeout as pause } from 'node:timers/promises';
import {
  type RunningProcess,
  findProcesses,
  sendSignal,
} from '../../shared/terminal/process-tree.js';

const POLL_MS = 50;
const KILL_AFTER_MS = 10_000;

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
      if (performance.now() > killAt)
        return running.forEach(({ pid }) => sendSignal(pid, 'SIGKILL'));
      const pids = new Set(running.map(({ pid }) => pid));
      for (const { pid, parent, identity } of running) {
        if (pids.has(parent) || signaled.has(identity)) continue;
        signaled.add(identity);
        sendSignal(pid, 'SIGTERM');
      }
      if (running.length > 0) await pause(POLL_MS);
    }
  }

  #refresh(root: number | null): RunningProcess[] {
    const found = findProcesses((one) => one.parent === root || this.#known.has(one.identity));
    this.#known = new Set(found.map(({ identity }) => identity));
    return found;
  }
}
