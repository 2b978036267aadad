import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import type { PrefixMapping } from '@conclave/diff-export';
import { RereadableInput } from '../../shared/input/rereadable-input.js';
import { TestCli } from '../../testing/cli.js';
import { entriesOf, fileFacts, rangeOfFile } from './import.js';

const directory = mkdtempSync(join(tmpdir(), 'conclave-import-'));
const path = join(directory, 'file');
afterAll(() => rmSync(directory, { recursive: true }));

const head = (keys: number): string =>
  `{"format":"conclave-keys","version":1,"revision":9,"keys":${keys},"prefix":"app/"}`;
const line = (key: string): string => JSON.stringify({ key, value: key });
const AS_THEY_ARE: PrefixMapping = { prefix: new Uint8Array(0), destination: null };

function renaming(prefix: string, destination: string | null): PrefixMapping {
  return {
    prefix: encodeUtf8(prefix),
    destination: destination === null ? null : encodeUtf8(destination),
  };
}

const opened: RereadableInput[] = [];
afterEach(() => opened.splice(0).forEach((input) => input.close()));

function open(): RereadableInput {
  const input = new RereadableInput(path);
  opened.push(input);
  return input;
}

const factsOf = () => fileFacts(open(), AS_THEY_ARE);

describe('the input file of import', () => {
  test('rejects a truncated file, even at the end of a line', async () => {
    writeFileSync(path, [head(3), line('app/a'), line('app/b')].join('\n'));
    await expect(factsOf()).rejects.toThrow('has "keys":3, but the file contains 2');
    writeFileSync(path, [head(2), line('app/a'), line('app/b').slice(0, -5)].join('\n'));
    await expect(factsOf()).rejects.toThrow('line 3: unterminated string');
    writeFileSync(path, Uint8Array.of(0x7b, 0xff, 10));
    await expect(factsOf()).rejects.toThrow('line 1: not valid UTF-8');
  });

  test('reports a missing file with advice', async () => {
    const missing = `cannot open ${path}.none: no such file or directory; check the path`;
    const cli = new TestCli();
    await cli.start();
    const { err } = await cli.run(['import', `${path}.none`]).finally(() => cli.stop());
    expect(err).toContain(missing);
  });

  test('selects keys by prefix and renames them', async () => {
    writeFileSync(
      path,
      [head(3), line('app/a/1'), '', line('app/a/2'), line('app/b')].join('\r\n'),
    );
    const names: string[] = [];
    for await (const { key } of entriesOf(open(), renaming('app/a/', 'x/'))) {
      names.push(decodeUtf8(key));
    }
    expect(names).toEqual(['x/1', 'x/2']);
    await expect(fileFacts(open(), renaming('app/b', ''))).rejects.toThrow(
      'line 5: removing --prefix from app/b leaves an empty key',
    );
  });

  test('derives the covered range from the header line', async () => {
    const text = (range: ReturnType<typeof rangeOfFile>): string[] =>
      [range.key, range.rangeEnd].map((bytes) => decodeUtf8(bytes));
    writeFileSync(path, [head(2), line('app/a'), line('app/b')].join('\n'));
    const facts = await factsOf();
    expect(text(rangeOfFile(facts, AS_THEY_ARE))).toEqual(['app/', 'app0']);
    expect(text(rangeOfFile(facts, renaming('app/a/', null)))).toEqual(['app/a/', 'app/a0']);
    expect(text(rangeOfFile(facts, renaming('a', 'x')))).toEqual(['xpp/', 'xpp0']);
    expect(text(rangeOfFile(facts, renaming('', 'x/')))).toEqual(['x/app/', 'x/app0']);
    expect(() => rangeOfFile(facts, renaming('other/', null))).toThrow('--prefix does not overlap');
    writeFileSync(path, [head(2), line('app/b'), line('app/a')].join('\n'));
    const mixed = await factsOf();
    expect(() => rangeOfFile(mixed, AS_THEY_ARE)).toThrow('not sorted');
    writeFileSync(path, line('app/b'));
    const headless = await factsOf();
    expect(() => rangeOfFile(headless, AS_THEY_ARE)).toThrow('has no header line with a prefix');
  });
});
