// Markdown helpers and the write-or-check step shared by the generators of reference pages.
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));

export const cell = (text) =>
  text.replaceAll('|', '\\|').replaceAll('<', '&lt;').replaceAll('\n', ' ');
export const code = (text) => (text === '' ? '' : `\`${text.replaceAll('|', '\\|')}\``);

export function table(heads, rows) {
  const line = (cells) => `| ${cells.join(' | ')} |`;
  return [line(heads), `|${'---|'.repeat(heads.length)}`, ...rows.map(line), ''];
}

/**
 * Writes `text` to `page`, a path relative to the repository root. With `--check`, writes nothing and sets a
 * failing exit code if the page differs.
 */
export function writeOrCheck(page, text) {
  const file = path.join(root, page);
  const expected = `${text.trimEnd()}\n`;
  if (!process.argv.includes('--check')) fs.writeFileSync(file, expected);
  else if (!fs.existsSync(file) || fs.readFileSync(file, 'utf8') !== expected) {
    console.error(`${page} is out of date; run node tools/${path.basename(process.argv[1])}`);
    process.exitCode = 1;
  }
}
