import type { SpawnOptions } from 'node:child_process';

export function run(file: string, args: readonly string[], options?: SpawnOptions): Promise<string>;
export function until(
  what: string,
  seconds: number,
  check: () => boolean | Promise<boolean>,
): Promise<void>;
