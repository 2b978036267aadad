/** Parses the flags of the `kubernetes`, `soak`, `isolation` and `backup` commands. */
import { execFileSync } from 'node:child_process';
import * as path from 'node:path';
import { parseArgs } from 'node:util';
import { bundle } from '../fleet.mjs';
import type { Program } from './cluster.js';
import { messageOf } from './polling.js';
import { type ClusterSize, OBJECTS_MAX, WRITE_ID_BYTES } from './resources.js';

export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** Flags that all commands accept. */
const SHARED = ['node', 'node-flags', 'dir', 'json'];
export const WORKLOAD_FLAGS = ['pods', 'nodes', 'pod-bytes', 'compact-seconds'];
const POD_BYTES_MAX = 2 ** 20;

export class Flags {
  readonly #values: Record<string, unknown>;

  constructor(args: string[], names: readonly string[], switches: readonly string[] = []) {
    const strings = [...SHARED, ...names].map((name) => [name, { type: 'string' }] as const);
    const options = {
      ...Object.fromEntries(strings),
      ...Object.fromEntries(switches.map((name) => [name, { type: 'boolean' }] as const)),
      help: { type: 'boolean', short: 'h' } as const,
    };
    try {
      this.#values = parseArgs({ args, options }).values;
    } catch (error) {
      throw new UsageError(messageOf(error));
    }
  }

  has(name: string): boolean {
    return this.#values[name] !== undefined;
  }

  text(name: string, fallback = ''): string {
    return (this.#values[name] as string | undefined) ?? fallback;
  }

  list(name: string, fallback: readonly string[]): readonly string[] {
    return this.has(name) ? this.text(name).split(',').filter(Boolean) : fallback;
  }

  positive(name: string, fallback: number): number {
    const value = Number(this.text(name, String(fallback)));
    if (value > 0 && Number.isFinite(value)) return value;
    throw new UsageError(`--${name} must be a positive number, got ${this.text(name)}`);
  }

  integer(name: string, fallback: number, min = 1, max = OBJECTS_MAX): number {
    const value = Number(this.text(name, String(fallback)));
    if (Number.isInteger(value) && value >= min && value <= max) return value;
    throw new UsageError(
      `--${name} must be an integer from ${min} to ${max}, got ${this.text(name)}`,
    );
  }

  size(fallback: ClusterSize): ClusterSize {
    return {
      pods: this.integer('pods', fallback.pods),
      nodes: this.integer('nodes', fallback.nodes),
      podBytes: this.integer('pod-bytes', fallback.podBytes, WRITE_ID_BYTES, POD_BYTES_MAX),
    };
  }

  /** Returns the name and the program of `--peer`. */
  etcd(): [name: string, program: Program] {
    const peer = this.text('peer');
    const version = /etcd Version: (\S+)/.exec(execFileSync(peer, ['--version']).toString())?.[1];
    if (version === undefined) throw new UsageError(`--peer must be an etcd program, got ${peer}`);
    return [`etcd ${version}`, { command: [peer], flags: ['--log-level', 'error'] }];
  }

  conclave(): Program {
    const file = this.text('node');
    return {
      command: file === '' ? bundle('node') : [process.execPath, path.resolve(file)],
      flags: this.text('node-flags').split(/\s+/).filter(Boolean),
    };
  }
}
