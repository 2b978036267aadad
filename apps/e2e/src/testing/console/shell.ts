/** Runs the commands that a page prints. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { TestProcess, bundle } from '../process.js';

const PROGRAMS = { 'conclave-node': 'node', conclavectl: 'cli' } as const;

/** Runs a command verbatim in a shell in `folder`, with the Conclave programs on PATH. */
export function runInShell(
  command: string,
  folder: string,
  env: Readonly<Record<string, string>> = {},
): TestProcess {
  const bin = fs.mkdtempSync(join(folder, 'bin-'));
  for (const [name, app] of Object.entries(PROGRAMS)) {
    const program = `#!/bin/sh\nexec '${process.execPath}' '${bundle(app)}' "$@"\n`;
    fs.writeFileSync(join(bin, name), program, { mode: 0o755 });
  }
  const PATH = `${bin}:${process.env['PATH']}`;
  return new TestProcess('sh', ['-c', `cd '${folder}' && exec ${command}`], { ...env, PATH });
}
