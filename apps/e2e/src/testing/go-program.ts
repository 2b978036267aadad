/** Builds Go programs against the client package of this checkout, without the network. */
import { copyFileSync, mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { REPO_ROOT } from './paths.js';
import { run } from './process.js';

/**
 * Creates a module under `directory` whose only program is the file `source`, and returns its
 * path. The file imports `example.com/conclave.git/libs/client/go/conclave`.
 */
export function createGoModule(source: string, directory: string): string {
  const module = mkdtempSync(join(directory, 'go-'));
  writeFileSync(join(module, 'go.mod'), 'module example.com/conclave.git\n\ngo 1.23\n');
  mkdirSync(join(module, 'libs/client'), { recursive: true });
  symlinkSync(join(REPO_ROOT, 'libs/client/go'), join(module, 'libs/client/go'));
  copyFileSync(source, join(module, 'main.go'));
  return module;
}

/** Builds the file `source` under `directory`, and returns the path of the executable. */
export async function buildGoProgram(source: string, directory: string): Promise<string> {
  const cwd = createGoModule(source, directory);
  const program = join(cwd, basename(source, '.go'));
  const args = ['build', '-buildvcs=false', '-o', program, '.'];
  const { code, stderr } = await run('go', args, { cwd, timeoutMs: 600_000 });
  if (code !== 0) throw new Error(`cannot build ${source}: ${stderr}`);
  return program;
}
