import { indentedJson, oneLineFormOf, oneLineJson } from './indented-json.js';

test('puts each field on its own line and changes only whitespace', () => {
  const text = '{"a":[1,{"b":" x , {} "}],"n":12345678901234567890,"e":{},"f":[],"a":"\\"}"}';
  expect(indentedJson(text)).toBe(
    [
      '{',
      '  "a": [',
      '    1,',
      '    {',
      '      "b": " x , {} "',
      '    }',
      '  ],',
      '  "n": 12345678901234567890,',
      '  "e": {},',
      '  "f": [],',
      '  "a": "\\"}"',
      '}\n',
    ].join('\n'),
  );
});

test('returns null for anything but an object or array', () => {
  for (const text of ['7', '"x"', 'null', '{broken', '', '[1,]']) {
    expect(indentedJson(text)).toBeNull();
  }
});

test('restores and detects both single-line styles', () => {
  const dense = '{"a":[1,{}],"b":" , \\\\","c":[]}';
  const spaced = '{"a": [1, {}], "b": " , \\\\", "c": []}';
  const lines = indentedJson(dense) ?? '';
  expect([oneLineJson(lines, 'dense'), oneLineJson(lines, 'spaced')]).toEqual([dense, spaced]);
  expect([dense, spaced, lines, '{ }', '7'].map(oneLineFormOf)).toEqual([
    'dense',
    'spaced',
    null,
    null,
    null,
  ]);
});
