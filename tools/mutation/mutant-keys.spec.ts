import { mutantKeys } from './mutant-keys.js';

/** Returns the keys of the mutants that replace each `original` in the function `f`. */
function keysOf(text: string, original: string, replacement = 'true'): string[] {
  const comments = [...text.matchAll(/\/\/.*/g)].map(({ index, 0: comment }) => {
    return { start: index, end: index + comment.length };
  });
  const positionOf = (offset: number) => {
    const lines = text.slice(0, offset).split('\n');
    return { line: lines.length - 1, column: lines.at(-1)!.length };
  };
  const mutations = [...text.matchAll(new RegExp(original, 'gs'))].map(({ index, 0: found }) => {
    const location = { start: positionOf(index), end: positionOf(index + found.length) };
    return { location, replacement };
  });
  const scopes = [{ name: 'f', start: text.indexOf('function f'), end: text.length }];
  return mutantKeys({ text, comments, scopes }, mutations);
}

test('a key does not depend on line numbers or comments', () => {
  const plain = 'function f() {\n  if (a &&\n    b) run();\n}';
  const edited = '// New.\n\nfunction f() {\n  if (a && // Why.\n    b) run(); // How.\n}';
  const key = 'f: if («a && b → a || b») run();';
  expect(keysOf(plain, 'a &&.*b', 'a || b')).toEqual([key]);
  expect(keysOf(edited, 'a &&.*b', 'a ||\n// Why.\nb')).toEqual([key]);
});

test('equal lines of one declaration get distinct keys', () => {
  expect(keysOf('function f() {\n  use(x);\n  use(x);\n}', 'x')).toEqual([
    'f: use(«x → true»);',
    'f: use(«x → true»); (2)',
  ]);
});
