// Types of the parts of fleet.mjs that TypeScript modules use.
import type { ChildProcess } from 'node:child_process';

export interface ProcessRecord {
  readonly process: ChildProcess;
  /** The end of the process's output. */
  readonly output: string;
  /** The signal or exit code, or null while the process runs. */
  readonly ended: string | null;
}

export interface Gateway {
  readonly port: number;
  readonly child: ProcessRecord;
}

export class Fleet {
  constructor(directory: string);
  readonly directory: string;
  member(
    address: { name: string; port: number; peerUrl: string },
    program: { command: readonly string[]; flags: readonly string[]; env: Record<string, string> },
  ): ProcessRecord;
  gateways(
    cluster: { command: readonly string[]; members: { peerUrl: string }[]; gateways: Gateway[] },
    count: number,
    ports: number[],
  ): void;
  healthy(): Promise<void>;
  kill(started: ProcessRecord): Promise<void>;
  resume(started: ProcessRecord): void;
  stop(): Promise<void>;
}
export function bundle(app: 'node' | 'gateway'): string[];
export function freePorts(count: number): Promise<number[]>;
