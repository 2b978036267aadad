/** The temporary files of `conclavectl recover`. They are as large as the data, so they go to its volume. */
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';

const PREFIX = '.conclavectl-recover';

/**
 * Deletes the directories of earlier commands first. Each command has its own, because an earlier one
 * may still be running, for example in a container that Ctrl-C has not stopped yet.
 */
export async function withScratch<T>(
  dataDir: string,
  use: (directory: string) => Promise<T>,
): Promise<T> {
  const previous = os.tmpdir();
  const hasVolume = fs.existsSync(dataDir);
  for (const name of hasVolume ? fs.readdirSync(dataDir) : []) {
    if (name.startsWith(PREFIX)) remove(path.join(dataDir, name));
  }
  const directory = fs.mkdtempSync(path.join(hasVolume ? dataDir : previous, `${PREFIX}-`));
  process.env['TMPDIR'] = directory;
  const cleanUp = (): void => remove(directory);
  process.once('exit', cleanUp);
  try {
    return await use(directory);
  } catch (error) {
    if (fs.existsSync(directory)) throw error;
    const text = `another \`conclavectl recover\` was started on ${dataDir}; run one at a time`;
    throw new Error(text, { cause: error });
  } finally {
    process.env['TMPDIR'] = previous;
    process.off('exit', cleanUp);
    cleanUp();
  }
}

/** The retries are for a directory in which another command still creates files. */
function remove(directory: string): void {
  fs.rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
}
