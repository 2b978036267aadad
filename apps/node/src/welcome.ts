/** What a person at a terminal is told by a member that was just born: where it is, and what to try. */
import fs from 'node:fs';
import path from 'node:path';
import { CONCLAVE_VERSION } from '@conclave/process';

const DEFAULT_PORT = '2379';

export interface WelcomeOptions {
  readonly dataDirectory: string;
  /** What clients are told to call. */
  readonly clientUrl: string;
  /** The script that runs; the others lie beside it. */
  readonly script: string;
  /** `PATH`. */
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
  // With TLS it takes more than a line.
  if (protocol === 'http:') {
    const where = port === DEFAULT_PORT ? '' : ` --endpoints ${host}`;
    const tool = `${toolOf(options)}${where}`;
    lines.push('Try it in another terminal:');
    lines.push(`  ${tool} put greeting hello`, `  ${tool} get greeting`);
  }
  return `${lines.join('\n')}\n\n`;
}

/** What starts `conclavectl` in any terminal. npx has it on the path of its own command only. */
function toolOf({ script, searchPath }: WelcomeOptions): string {
  const places = searchPath.split(path.delimiter).filter((place) => path.isAbsolute(place));
  const isFound = places.some(
    (place) => !place.includes('node_modules') && fs.existsSync(path.join(place, 'conclavectl')),
  );
  return isFound ? 'conclavectl' : path.join(path.dirname(script), 'conclavectl.js');
}
