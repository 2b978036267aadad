import { ROOT, readText } from '../workspace/files.js';
import { isTestFile, listSources, parseImports } from '../workspace/sources.js';

test('the parts of the replica import only the shared folders', () => {
  const folders = listSources(ROOT, 'libs/core/server/replica/src')
    .filter((file) => !isTestFile(file))
    .flatMap((file) => parseImports(readText(ROOT, file)))
    .flatMap((specifier) => /^\.\.\/([\w-]+)\//.exec(specifier)?.[1] ?? []);
  expect(new Set(folders)).toEqual(new Set(['raft', 'telemetry', 'time']));
});
