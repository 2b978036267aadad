import { readTarget } from './etcdutl-commands.js';

test.each([
  ['3', 'wrong target version format, expected "X.Y", got "3"'],
  ['3.4', 'target version "3.4" not supported. Minimal "3.5"'],
])('rejects the target version %s', (text, message) => {
  expect(() => readTarget(text)).toThrow(message);
});
