/**
 * Checks that every declared metric and known log message occurs in the sources. A metric that
 * stays at 0 must be explained in docs/reference/differences-from-etcd.md.
 */
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { BUSIEST_CLIENT_METRIC, METRIC_CATALOGUE } from '@conclave/base';
import { KNOWN_MESSAGES } from '../../libs/core/platform/telemetry/src/logging/messages.js';

const ROOT = join(__dirname, '../..');

/** Files that mention metrics and messages without using them. */
const NO_USE = /\.spec\.ts$|\/base\/src\/metrics\/|\/(catalogue|messages)\.ts$/;

function* sources(directory: string): Generator<string> {
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) {
      if (!['node_modules', 'dist', 'testing', 'sim'].includes(entry.name)) yield* sources(path);
    } else if (entry.name.endsWith('.ts') && !NO_USE.test(path)) {
      yield path;
    }
  }
}

const texts = [...sources(join(ROOT, 'libs')), ...sources(join(ROOT, 'apps'))].map((path) =>
  readFileSync(path, 'utf8'),
);

test('every known log message is logged somewhere', () => {
  const known = [...KNOWN_MESSAGES.keys()];
  expect(known.length).toBeGreaterThan(30);
  expect(known.filter((text) => !texts.some((source) => source.includes(`'${text}'`)))).toEqual([]);
});

test('every metric is recorded somewhere, or documented as unused', () => {
  const explained = readFileSync(join(ROOT, 'docs/reference/differences-from-etcd.md'), 'utf8');
  const missing = METRIC_CATALOGUE.map(({ name }) => name).filter((name) => {
    const use = name === BUSIEST_CLIENT_METRIC ? 'gauge(BUSIEST_CLIENT_METRIC' : `'${name}'`;
    const observed = texts.some((text) => text.includes(use));
    return !observed && !explained.includes(name);
  });
  expect(missing).toEqual([]);
});
