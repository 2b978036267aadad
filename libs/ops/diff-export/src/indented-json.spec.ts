import { indentedJson, oneLineFormOf, oneLineJson } from './indented-json.js';

test('a value of one line becomes a line for each field, and nothing else changes', () => {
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

test('what is no object and no list is left alone', () => {
  for (const text of ['7', '"x"', 'null', '{broken', '', '[1,]']) {
    expect(indentedJson(text)).toBeNull();
  }
});

test('lines become one again, as programs write it, and blanks of its own are seen', () => {
  const dense = '{"a":[1,{}],"b":" , \\\\","c":[]}';
  const spaced = '{"a": [1, {}], "b": " , \\\\", "c": []}';
  const lines = indentedJson(dense) ?? '';
  expect([oneLineJson(lines, 'dense'), oneLineJson(lines, 'spaced')]).toEqual([dense, spaced]);
  expect([dense, spaced, lines, '{ }', '7'].map(oneLineFormOf)).toEqual([
    ...['dense', 'spaced', null, null, null],
  ]);
});
