/**
 * The processes of a command under a lock: those that it has started, except daemons, which have left both
 * their parent and their session.
 *
 * Without a terminal, the command has a session and a process group of its own. With one, it shares those
 * of `conclavectl`, because only they can use the terminal, and a variable identifies its processes. Without
 * `/proc`, only the process group, or else the first process, can be found.
 */
import {
  type RunningProcess,
  findProcesses,
  hasVariable,
  readProcess,
  sendSignal,
} from '../../shared/terminal/process-tree.js';

export interface JobIdentity {
  /** The first process. Null while it is being started. */
  readonly pid: number | null;
  /** The session that the job shares with `conclavectl`, or null if it has its own. */
  readonly sharedSession: number | null;
  /** `NAME=VALUE`, which only the processes of this job have in their environment. */
  readonly variable: string;
}

export class JobProcesses {
  readonly #job: JobIdentity;
  /** A signal can separate a process from its parent, so its recipients are remembered. */
  readonly #known = new Set<string>();

  constructor(job: JobIdentity) {
    this.#job = job;
    const first = job.pid === null ? null : readProcess(job.pid);
    if (first !== null) this.#known.add(first.identity);
  }

  get isRunning(): boolean {
    if (readProcess(process.pid) === null) return this.#signalDirectly(0);
    // One scan misses a process that starts a successor and exits meanwhile.
    return this.#find().length > 0 || this.#find().length > 0;
  }

  send(signal: NodeJS.Signals): void {
    const { pid, sharedSession } = this.#job;
    const found = this.#find();
    const hasGroup = pid !== null && sharedSession === null;
    if (hasGroup || readProcess(process.pid) === null) this.#signalDirectly(signal);
    for (const one of found) {
      this.#known.add(one.identity);
      if (!hasGroup || one.group !== pid) sendSignal(one.pid, signal);
    }
  }

  #signalDirectly(signal: NodeJS.Signals | 0): boolean {
    const { pid, sharedSession } = this.#job;
    return pid !== null && sendSignal(sharedSession === null ? -pid : pid, signal);
  }

  #find(): RunningProcess[] {
    const { pid, sharedSession, variable } = this.#job;
    return findProcesses((one) => {
      if (this.#known.has(one.identity) || one.session === pid) return true;
      return (pid === null || one.session === sharedSession) && hasVariable(one.pid, variable);
    });
  }
}
