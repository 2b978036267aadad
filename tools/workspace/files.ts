/** File access for the tools. Relative paths always use forward slashes. */
import * as fs from 'node:fs';
import * as path from 'node:path';

export const ROOT = path.resolve(__dirname, '../..');

export function readText(root: string, file: string): string {
  return fs.readFileSync(path.join(root, file), 'utf8');
}

export function readJson<T>(root: string, file: string): T {
  return JSON.parse(readText(root, file)) as T;
}

export function formatJson(value: unknown): string {
  return `${JSON.stringify(value, null, 2)}\n`;
}

/** Writes a temporary file and renames it, so that a concurrent reader never sees a partial file. */
export function writeAtomically(file: string, data: string | Uint8Array, mode = 0o644): void {
  const temporary = `${file}.${process.pid}.part`;
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(temporary, data, { mode });
  fs.renameSync(temporary, file);
}

/** Lists the files under `folder`, relative to `root`, without dependencies and build output. */
export function listFiles(root: string, folder: string): string[] {
  if (!fs.existsSync(path.join(root, folder))) return [];
  return fs.readdirSync(path.join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    if (entry.name === 'node_modules' || entry.name === 'dist') return [];
    const file = `${folder}/${entry.name}`;
    return entry.isDirectory() ? listFiles(root, file) : [file];
  });
}
