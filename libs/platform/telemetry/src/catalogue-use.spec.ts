/**
 * A metric that is declared and never observed misleads, and so does a log text that is never written: each is
 * found in the sources, or docs/reference/differences-from-etcd.md says why a metric stays at 0.
 */
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { METRIC_CATALOGUE } from '@conclave/base';
import { KNOWN_MESSAGES } from './logging/messages.js';

const ROOT = join(__dirname, '../../../..');

/** Files that name metrics and texts without using them. */
const NO_USE = /\.(spec|bench)\.ts$|^catalogue|^messages\.ts$/;

function* sources(directory: string): Generator<string> {
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) {
      if (!['node_modules', 'dist', 'testing', 'sim', 'metrics'].includes(entry.name))
        yield* sources(path);
    } else if (entry.name.endsWith('.ts') && !NO_USE.test(entry.name)) {
      yield path;
    }
  }
}

const texts = [...sources(join(ROOT, 'libs')), ...sources(join(ROOT, 'apps'))].map((path) =>
  readFileSync(path, 'utf8'),
);

test('each log text that has a caller is written somewhere', () => {
  const known = [...KNOWN_MESSAGES.keys()];
  expect(known.length).toBeGreaterThan(30);
  expect(known.filter((text) => !texts.some((source) => source.includes(`'${text}'`)))).toEqual([]);
});

test('each metric of the catalogue is observed, or its absence is explained', () => {
  const explained = readFileSync(join(ROOT, 'docs/reference/differences-from-etcd.md'), 'utf8');
  const missing = METRIC_CATALOGUE.map(({ name }) => name).filter((name) => {
    const observed = texts.some((text) => text.includes(`'${name}'`));
    return !observed && !explained.includes(name);
  });
  expect(missing).toEqual([]);
});
