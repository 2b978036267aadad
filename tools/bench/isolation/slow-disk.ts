/** Delays the syncs of one member with the shim in tools/fault-injection, and measures the recovery. */
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as path from 'node:path';
import type { Member, Program } from '../kubernetes/cluster.js';
import { SYNC_DELAY_MS } from './scenarios.js';
import { WRITE_INTERVAL_MS, p99Of } from './steady-client.js';

export const SLOW_DISK_MS = 15_000;
const WINDOW_WRITES = 3_000 / WRITE_INTERVAL_MS;
const STEP_WRITES = 100 / WRITE_INTERVAL_MS;
const RECOVERED_RATIO = 2;
const BUILD_SCRIPT = path.join(__dirname, '../../fault-injection/build.mjs');

const triggerOf = (dataDirectory: string): string => `${dataDirectory}.slow`;

/** Builds the shim in `directory`, and returns a program that loads it. */
export function withDiskShim(program: Program, directory: string): Program {
  const shim = path.join(directory, 'disk-faults.so');
  execFileSync(process.execPath, [BUILD_SCRIPT, shim]);
  const environment = (dataDirectory: string) => ({
    LD_PRELOAD: shim,
    FAULT_DELAY_MS: String(SYNC_DELAY_MS),
    FAULT_DELAY_FILE: triggerOf(dataDirectory),
  });
  return { ...program, environment };
}

export function slowDown(member: Member): void {
  fs.writeFileSync(triggerOf(member.directory), '');
}

/** Returns the start of the first window whose p99 is acceptable, or null if there is none. */
export function recoverySeconds(latencies: readonly number[], quietP99Ms: number): number | null {
  for (let from = 0; from + WINDOW_WRITES <= latencies.length; from += STEP_WRITES) {
    const p99Ms = p99Of(latencies.slice(from, from + WINDOW_WRITES));
    if (p99Ms <= RECOVERED_RATIO * quietP99Ms) return (from * WRITE_INTERVAL_MS) / 1_000;
  }
  return null;
}
