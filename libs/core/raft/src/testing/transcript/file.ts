/**
 * Parses transcript files. A block consists of commands, `----` and their output, and ends at an
 * empty line. Lines that start with `#` between blocks are comments and are preserved.
 */
import { TranscriptCluster } from './cluster.js';
import { runBlock } from './interpreter.js';

export interface TranscriptRun {
  /** The transcript with the actual output. */
  readonly text: string;
  readonly blocks: number;
}

/** Runs every block of a transcript on a new cluster. Throws if an assertion fails. */
export function runTranscript(source: string): TranscriptRun {
  const lines = source.split('\n');
  const out: string[] = [];
  const interpreter = new TranscriptCluster();
  let blocks = 0;
  let at = 0;
  while (at < lines.length) {
    const line = lines[at] as string;
    if (line.trim() === '' || line.startsWith('#')) {
      out.push(line);
      at++;
      continue;
    }
    const block: string[] = [];
    while (at < lines.length && lines[at] !== '----' && (lines[at] as string).trim() !== '') {
      block.push(lines[at] as string);
      at++;
    }
    if (lines[at] === '----') {
      while (at < lines.length && (lines[at] as string).trim() !== '') at++;
    }
    try {
      out.push(...block, '----', runBlock(interpreter, block));
    } catch (error) {
      const reason = error instanceof Error ? (error.stack ?? error.message) : String(error);
      throw new Error(`in block:\n${block.join('\n')}\n${reason}`);
    }
    blocks++;
  }
  while (out.length > 0 && out[out.length - 1] === '') out.pop();
  return { text: `${out.join('\n')}\n`, blocks };
}
