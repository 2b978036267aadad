import { ROOT } from '../workspace/files.js';
import { omittedFiles } from './jest.js';

const OF_GATE = 'apps/gateway/src/lock-cleanup.slow.spec.ts';
const OF_CI = 'apps/gateway/src/access-matrix.slow.spec.ts';

test.each([
  [undefined, [OF_GATE, OF_CI]],
  ['ci', [OF_GATE]],
  ['1', []],
])('with SLOW=%s, the omitted files are %j', (value, expected) => {
  if (value === undefined) delete process.env['SLOW'];
  else process.env['SLOW'] = value;
  const omitted = omittedFiles(ROOT, ['apps/gateway']);
  expect([OF_GATE, OF_CI].filter((file) => omitted.includes(file))).toEqual(expected);
});
