import { ROOT, listFiles, readJson } from '../workspace/files.js';
import { AREAS } from './areas.js';
import type { Explanations } from './verdict.js';

const FILES = listFiles(ROOT, 'libs');
const SOURCES = FILES.filter((file) => !file.endsWith('.spec.ts'));

test('every pattern matches a source, so that a moved file does not leave its area unnoticed', () => {
  const patterns = AREAS.flatMap(({ targets }) => targets.flatMap(({ sources }) => sources));
  expect(patterns.filter((one) => !SOURCES.some((file) => file.includes(one)))).toEqual([]);
});

test('every explanation belongs to a source of an area that requires explanations', () => {
  const patterns = AREAS.filter(({ scoreMin }) => scoreMin === undefined).flatMap(({ targets }) =>
    targets.flatMap(({ sources }) => sources),
  );
  const checked = SOURCES.filter((file) => patterns.some((one) => file.includes(one)));
  const explained = Object.keys(readJson<Explanations>(__dirname, 'survivors.json'));
  expect(explained.filter((file) => !checked.includes(file))).toEqual([]);
});
