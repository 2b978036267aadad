/** Measures one process from its start to its exit. Requires GNU time. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { text } from 'node:stream/consumers';

export type CommandCost = Record<'ms' | 'cpuMs' | 'peakMib', number>;

/**
 * `folder` receives the standard output and the code cache of `conclavectl`. Rejects if the command fails,
 * or if its output does not end with `lastLine`.
 */
export async function timeCommand(
  command: readonly string[],
  folder: string,
  lastLine?: string,
): Promise<CommandCost> {
  const [outputFile, usageFile] = [path.join(folder, 'output'), path.join(folder, 'usage')];
  const output = fs.openSync(outputFile, 'w');
  const startMs = performance.now();
  const child = spawn('time', ['--format=%U %S %M', `--output=${usageFile}`, ...command], {
    stdio: ['ignore', output, 'pipe'],
    env: { ...process.env, CACHE_DIRECTORY: folder },
  });
  const ended = Promise.all([once(child, 'close'), text(child.stderr!)]);
  const [[code], errors] = await ended.finally(() => fs.closeSync(output));
  const ms = performance.now() - startMs;
  if (code !== 0) throw new Error(`${command.join(' ')} failed: ${errors}`);
  if (lastLine !== undefined && !fs.readFileSync(outputFile, 'latin1').endsWith(`${lastLine}\n`)) {
    throw new Error(`${command.join(' ')} did not print "${lastLine}"`);
  }
  const [user, system, peakKib] = fs.readFileSync(usageFile, 'utf8').split(' ').map(Number);
  return { ms, cpuMs: 1_000 * (user! + system!), peakMib: peakKib! / 1_024 };
}
