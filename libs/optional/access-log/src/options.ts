/** The flags of the access log, which members and gateways share. */
import { resolve } from 'node:path';
import { type ByteString, encodeUtf8, toByteString } from '@conclave/base';
import { type LogRotation, isLogFile, readLogRotation } from '@conclave/telemetry';

export const ACCESS_LOG_FLAGS = [
  [
    'access-log-output',
    'string',
    '',
    'Destination of the access log, which records the user, address, keys and result of each ' +
      'request: a file path, stdout, stderr or systemd/journal. If empty, the access log is disabled.',
    { security: true },
  ],
  [
    'access-log-prefixes',
    'list',
    '',
    'Comma-separated key prefixes. If set, the access log omits requests for other keys and ' +
      'routine requests without keys.',
  ],
  [
    'access-log-rotation-config-json',
    'string',
    '',
    'Rotation settings for the access log file, in the format of --log-rotation-config-json. ' +
      'If empty, the file is not rotated.',
  ],
] as const;

export interface AccessLogOptions {
  readonly output: string;
  /** If empty, every request is logged. */
  readonly prefixes: readonly ByteString[];
  readonly rotation: LogRotation | null;
}

interface AccessLogFlags {
  text(name: 'access-log-output' | 'access-log-rotation-config-json'): string;
  list(name: 'access-log-prefixes'): readonly string[];
}

/** Returns null if the access log is disabled. Appends all validation errors to `errors`. */
export function accessLogOptions(
  read: AccessLogFlags,
  logOutputs: readonly string[],
  errors: string[],
): AccessLogOptions | null {
  const output = read.text('access-log-output');
  const prefixes = read.list('access-log-prefixes').map((text) => toByteString(encodeUtf8(text)));
  for (const text of read.list('access-log-prefixes').filter((one) => one.endsWith('*'))) {
    errors.push(
      `--access-log-prefixes: ${text} looks like a pattern; omit the * to log all keys with that prefix`,
    );
  }
  const json = read.text('access-log-rotation-config-json');
  if (json !== '' && (output === '' || !isLogFile(output))) {
    errors.push('--access-log-rotation-config-json requires a file path in --access-log-output');
  }
  if (output === '') {
    if (prefixes.length > 0) errors.push('--access-log-prefixes requires --access-log-output');
    return null;
  }
  // Two writers would split each other's lines in a pipe, and rotate each other's file. The journal
  // gives each writer a stream of its own.
  if (
    output !== 'systemd/journal' &&
    logOutputs.map(destinationOf).includes(destinationOf(output))
  ) {
    errors.push(`--access-log-output: ${output} is also in --log-outputs; use another destination`);
  }
  const rotation = json === '' ? null : readLogRotation(json);
  if (typeof rotation !== 'string') return { output, prefixes, rotation };
  errors.push(`--access-log-rotation-config-json: ${rotation}`);
  return null;
}

function destinationOf(output: string): string {
  if (isLogFile(output)) return resolve(output);
  return output === 'default' ? 'stderr' : output;
}
