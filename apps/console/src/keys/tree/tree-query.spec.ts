import { decodeUtf8, encodeUtf8, toByteString } from '@conclave/base';
import {
  breadcrumbs,
  parentPrefix,
  rowLabel,
  buildTreeQuery,
  childFolderTowards,
} from './tree-query.js';

const text = (at: string, find: string): unknown[] => {
  const { prefix, glob, delimiter } = buildTreeQuery(encodeUtf8(at), find);
  return [decodeUtf8(prefix), decodeUtf8(glob), delimiter];
};

test('treats a search as a prefix, or as a glob within the folder if it contains `*`', () => {
  expect(text('app/', '')).toEqual(['app/', '', '/']);
  expect(text('app/', 'co?')).toEqual(['app/co?', '', '/']);
  expect(text('app/', '*/config')).toEqual(['app/', 'app/*/config', '']);
  expect(text('a*?\\/', 'x*')).toEqual(['a*?\\/', 'a\\*\\?\\\\/x*', '']);
  const { glob } = buildTreeQuery(Uint8Array.of(0xff, 0x2f), 'ä*');
  expect(toByteString(glob)).toBe('\xff/\xc3\xa4*');
});

test('creates one breadcrumb per segment, including for binary names', () => {
  expect(breadcrumbs(encodeUtf8('app/db/'))).toEqual([
    { text: 'app/', at: 'app/' },
    { text: 'db/', at: 'app/db/' },
  ]);
  expect(breadcrumbs(encodeUtf8('/registry/')).map((crumb) => crumb.text)).toEqual([
    '/',
    'registry/',
  ]);
  expect(breadcrumbs(Uint8Array.of(0xff, 0x2f, 0x61))).toEqual([
    { text: '\\xff/', at: '%ff/' },
    { text: 'a', at: '%ff/a' },
  ]);
  expect(breadcrumbs(new Uint8Array(0))).toEqual([]);
});

test.each([
  ['app/db/', 'app/'],
  ['app/', ''],
  ['/', ''],
  ['/registry/', '/'],
  ['app/d', 'app/'],
])('the parent of %s is "%s"', (at, above) => {
  expect(decodeUtf8(parentPrefix(encodeUtf8(at)))).toBe(above);
});

test('labels a row with its relative name, which is never empty', () => {
  const label = (name: string, folder: string): string => {
    return rowLabel(encodeUtf8(name), encodeUtf8(folder));
  };
  expect(label('app/db/', 'app/')).toBe('db/');
  expect(label('app/', 'app/')).toBe('app/');
  expect(label('app/\n<b>', 'app/')).toBe('\\n<b>');
});

test('finds the child folder that leads to a descendant', () => {
  const step = (folder: string, below: string): string | null => {
    const found = childFolderTowards(encodeUtf8(folder), encodeUtf8(below));
    return found === null ? null : decodeUtf8(found);
  };
  expect(step('', 'app/db/x/')).toBe('app/');
  expect(step('app/', 'app/db/x/')).toBe('app/db/');
  expect([step('app/', 'app/'), step('b/', 'app/'), step('', 'app')]).toEqual([null, null, null]);
});
