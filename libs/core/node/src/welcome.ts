/** The text that a new member prints on a terminal: its address, and commands to try. */
import fs from 'node:fs';
import path from 'node:path';
import { CONCLAVE_VERSION } from '@conclave/process';

const DEFAULT_PORT = '2379';

export interface WelcomeOptions {
  readonly dataDirectory: string;
  /** The advertised client URL. */
  readonly clientUrl: string;
  /** The path of the running script. The other programs are in the same directory. */
  readonly script: string;
  /** The value of `PATH`. */
  readonly searchPath: string;
}

export function welcomeText(options: WelcomeOptions): string {
  const url = options.clientUrl;
  const lines = [
    '',
    `Conclave ${CONCLAVE_VERSION} is serving clients at ${url}`,
    `Data directory: ${options.dataDirectory}`,
  ];
  const { protocol, port, host } = new URL(url);
  // With TLS, the example commands would also need certificate flags.
  if (protocol === 'http:') {
    const where = port === DEFAULT_PORT ? '' : ` --endpoints ${host}`;
    const tool = `${cliCommand(options)}${where}`;
    lines.push('Try it in another terminal:');
    lines.push(`  ${tool} put greeting hello`, `  ${tool} get greeting`);
  }
  return `${lines.join('\n')}\n\n`;
}

/**
 * Returns a command that starts `conclavectl` in another terminal. The directory that npx adds to
 * `PATH` does not count.
 */
function cliCommand({ script, searchPath }: WelcomeOptions): string {
  const directories = searchPath
    .split(path.delimiter)
    .filter((directory) => path.isAbsolute(directory));
  const isFound = directories.some(
    (directory) =>
      !directory.includes('node_modules') && fs.existsSync(path.join(directory, 'conclavectl')),
  );
  return isFound ? 'conclavectl' : path.join(path.dirname(script), 'conclavectl.js');
}
