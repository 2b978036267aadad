/**
 * Runs the commands of the transcripts in testdata/. `commands.ts` defines them.
 *
 * A line that ends with `=> text` asserts that its output contains the text, and `!> text` that it
 * does not. These assertions are checked even when transcripts are rewritten.
 */
import type { Arguments, TranscriptCluster } from './cluster.js';
import { COMMANDS } from './commands.js';

/** Runs one block of commands and returns its output. */
export function runBlock(cluster: TranscriptCluster, lines: readonly string[]): string {
  const out: string[] = [];
  for (const line of lines) {
    if (line.trim() === '' || line.startsWith('#')) continue;
    out.push(...runLine(cluster, line));
  }
  return out.length === 0 ? 'ok' : out.join('\n');
}

function runLine(cluster: TranscriptCluster, line: string): readonly string[] {
  const claim = /^(.*?)\s+([=!])>\s+(.*)$/.exec(line);
  const command = claim === null ? line : (claim[1] as string);
  const parsed = parse(command);
  const run = COMMANDS.get(parsed.name);
  if (run === undefined) throw new Error(`unknown command: ${command}`);
  run(cluster, parsed.args);
  const output = cluster.takeOutput();
  if (claim === null) return output;
  const found = output.some((l) => l.includes(claim[3] as string));
  if (found !== (claim[2] === '=')) {
    throw new Error(`claim failed: ${line}\n${output.join('\n')}`);
  }
  return output;
}

function parse(line: string): { name: string; args: Arguments } {
  const [name = '', ...rest] = line.trim().split(/\s+/);
  const words: string[] = [];
  const options = new Map<string, string>();
  for (const part of rest) {
    const at = part.indexOf('=');
    if (at > 0) options.set(part.slice(0, at), part.slice(at + 1));
    else words.push(part);
  }
  return { name, args: { words, options } };
}
