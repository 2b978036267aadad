/** A FILE argument: a regular file, a pipe such as `<(…)`, or `-` for standard input. */
import { createReadStream, statSync } from 'node:fs';
import { TemporaryFile } from './temporary-file.js';

/** `/dev/stdin` cannot be opened if it is a socket, or a pipe that another user created. */
export function isStandardInput(argument: string): boolean {
  return argument === '-' || argument === '/dev/stdin';
}

/** Returns the name for messages. */
export function inputName(argument: string): string {
  return argument === '-' ? 'standard input' : argument;
}

export function openStream(argument: string): AsyncIterable<Uint8Array> {
  return isStandardInput(argument) ? process.stdin : createReadStream(argument);
}

/** Calls `use` with a path that allows random access. A pipe is first copied to a temporary file. */
export async function withSeekablePath<T>(
  argument: string,
  use: (path: string) => Promise<T>,
): Promise<T> {
  const isPipe =
    isStandardInput(argument) || statSync(argument, { throwIfNoEntry: false })?.isFIFO() === true;
  if (!isPipe) return use(argument);
  const name = inputName(argument);
  const copy = new TemporaryFile(`a copy of ${name}`);
  try {
    for await (const chunk of openStream(argument)) copy.append(chunk);
    const path = `/dev/fd/${copy.fd}`;
    return await use(path).catch((error: unknown) => {
      if (error instanceof Error) error.message = error.message.replaceAll(path, name);
      throw error;
    });
  } finally {
    copy.close();
  }
}
