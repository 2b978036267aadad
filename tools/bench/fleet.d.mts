// Types of the parts of fleet.mjs that TypeScript modules use.
import type { ChildProcess } from 'node:child_process';

export interface ProcessRecord {
  readonly process: ChildProcess;
  /** The end of the process's output. */
  readonly output: string;
  /** The signal or exit code, or null while the process runs. */
  readonly ended: string | null;
}

export class Fleet {
  constructor(directory: string);
  readonly directory: string;
  member(
    address: { name: string; port: number; peerUrl: string },
    program: { command: readonly string[]; flags: readonly string[] },
  ): ProcessRecord;
  kill(started: ProcessRecord): Promise<void>;
  resume(started: ProcessRecord): void;
  stop(): Promise<void>;
}
export function bundle(app: 'node' | 'gateway'): string[];
export function freePorts(count: number): Promise<number[]>;
