/** Runs the user's editor on a temporary file. */
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Environment } from '../commands/command.js';

const SIGNALS = ['SIGINT', 'SIGQUIT'] as const;
const NO_COMMAND = 127;

/** Only the owner can read the file, because a value may be a secret. */
export class EditFile {
  readonly path: string;

  /** `name` is shown to the user, and its extension selects the editor's syntax highlighting. */
  constructor(name: string) {
    const safe = name.replace(/[^\w.-]+/g, '_').slice(-80);
    this.path = join(mkdtempSync(join(tmpdir(), 'conclavectl-')), safe);
  }

  get text(): string {
    return readFileSync(this.path, 'utf8');
  }

  set text(text: string) {
    writeFileSync(this.path, text, { mode: 0o600 });
  }

  remove(): void {
    rmSync(dirname(this.path), { recursive: true, force: true });
  }
}

/** As in git, `$VISUAL` or `$EDITOR` is a shell command, such as `code --wait`. */
export async function openEditor(path: string, environment: Environment): Promise<void> {
  const editor = environment['VISUAL'] || environment['EDITOR'] || 'vi';
  const isWindows = process.platform === 'win32';
  // The editor shares the terminal, so these signals are meant for it.
  const ignore = (): void => undefined;
  for (const name of SIGNALS) process.on(name, ignore);
  try {
    const code = await new Promise<number | null>((resolve, reject) => {
      const child = isWindows
        ? spawn(`${editor} "${path}"`, { shell: true, stdio: 'inherit' })
        : spawn('sh', ['-c', `${editor} "$@"`, editor, path], { stdio: 'inherit' });
      child.on('error', reject);
      child.on('close', resolve);
    });
    if (code === NO_COMMAND) {
      throw new Error(`editor not found: ${editor}; set VISUAL or EDITOR to an installed editor`);
    }
    if (code === null) throw new Error(`editor ${editor} was killed by a signal`);
    if (code !== 0) throw new Error(`editor ${editor} exited with status ${code}`);
  } finally {
    for (const name of SIGNALS) process.off(name, ignore);
  }
}
