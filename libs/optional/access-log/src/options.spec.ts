import { accessLogOptions } from './options.js';

function read(flags: Record<string, string>, logOutputs = ['default']) {
  const errors: string[] = [];
  const text = (name: string): string => flags[name.replace('access-log-', '')] ?? '';
  const list = (name: string): string[] => text(name).split(',').filter(Boolean);
  return { options: accessLogOptions({ text, list }, logOutputs, errors), errors };
}

test('is disabled by default', () => {
  expect(read({})).toEqual({ options: null, errors: [] });
});

test('converts prefixes to UTF-8', () => {
  const options = { output: 'stdout', prefixes: ['a/', '\xc3\xa9'], rotation: null };
  expect(read({ output: 'stdout', prefixes: 'a/,é' })).toEqual({ options, errors: [] });
});

test.each([
  [{ prefixes: 'a' }, 'requires --access-log-output'],
  [{ output: 'stdout', prefixes: 'a/,app/*' }, 'app/* looks like a pattern'],
  [{ output: 'stderr' }, 'stderr is also in --log-outputs'],
  [{ output: './etcd.log' }, './etcd.log is also in --log-outputs'],
  [{ output: 'stdout', 'rotation-config-json': '{}' }, 'requires a file path'],
  [{ output: 'a.log', 'rotation-config-json': '{"maxsize":-1}' }, 'must be non-negative'],
])('rejects %j', (flags, error) => {
  expect(read(flags, ['default', 'etcd.log']).errors).toEqual([expect.stringContaining(error)]);
});
