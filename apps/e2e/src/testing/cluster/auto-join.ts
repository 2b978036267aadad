/** Helpers for tests of `--auto-join`. */
import { rmSync } from 'node:fs';
import { type TestProcess, until } from '../process.js';

export const AUTO_JOIN = ['--auto-join'] as const;
export const PROMOTED = 'promoted to a voting member';
const TIMEOUT_MS = 60_000;

/** Waits until the process has logged `text`, and fails with its output if it exits first. */
export async function logged({ process }: { process: TestProcess }, text: string): Promise<void> {
  const isLogged = (): boolean => process.output.includes(text);
  await until(text, () => isLogged() || process.exit !== null, TIMEOUT_MS).catch(() => undefined);
  if (!isLogged()) throw new Error(`"${text}" was not logged: ${process.output.slice(-4_000)}`);
}

export async function wipe(member: { process: TestProcess; dataDir: string }): Promise<void> {
  await member.process.stop('SIGKILL');
  rmSync(member.dataDir, { recursive: true });
}
