/**
 * Reads the small files that settings name: certificates, keys, passwords and configuration.
 *
 * Such a file may be a pipe, as in `--key <(decrypt key.enc)`. A second read would return nothing or
 * block, so its content is retained. The first read drains the pipe for the whole process, which is
 * why this state belongs to the module.
 */
import { readFileSync, statSync } from 'node:fs';

/** By device and inode, because a pipe can have several paths. */
const pipes = new Map<string, Buffer>();

/** Reads a regular file again on every call. The caller must not modify the result. */
export function readSettingFile(path: string): Buffer {
  const id = pipeId(path);
  if (id === null) return readFileSync(path);
  const content = pipes.get(id) ?? readFileSync(path);
  pipes.set(id, content);
  return content;
}

/** Also returns null if the path is unusable, so that the read reports the error. */
function pipeId(path: string): string | null {
  try {
    const stat = statSync(path, { bigint: true });
    return stat.isFIFO() ? `${stat.dev}:${stat.ino}` : null;
  } catch {
    return null;
  }
}
