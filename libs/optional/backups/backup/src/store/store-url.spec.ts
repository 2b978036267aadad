import { parseStoreUrl } from './store-url.js';

test('parses a bucket, a prefix and options', () => {
  expect(parseStoreUrl('s3://b')).toMatchObject({ url: 's3://b', prefix: '', pathStyle: null });
  expect(parseStoreUrl('s3://b/x//y%20z/?endpoint=http://u:9&region=r&path-style=false')).toEqual({
    type: 's3',
    url: 's3://b/x/y z',
    bucket: 'b',
    prefix: 'x/y z/',
    endpoint: 'http://u:9',
    region: 'r',
    kmsKey: null,
    usesProxy: false,
    pathStyle: false,
  });
  expect(parseStoreUrl('file:///a/b/')).toMatchObject({ url: 'file:///a/b', directory: '/a/b' });
});

test.each([
  ['/backups', 'expected s3://BUCKET/PREFIX or file:///ABSOLUTE/PATH'],
  ['file://backups', 'expected s3://BUCKET/PREFIX or file:///ABSOLUTE/PATH'],
  ['s3://', 'expected a bucket name'],
  ['s3://host:9000/bucket', 'specify a server with ?endpoint=URL'],
  ['s3://b?regoin=x', 'unknown option "regoin"'],
  ['s3://b?endpoint=host:9000', 'endpoint must be a URL'],
  ['s3://b?path-style=yes', 'path-style must be true or false'],
  ['file:///a?b', 'a file URL has no options'],
])('rejects %s', (url, message) => {
  expect(() => parseStoreUrl(url)).toThrow(message);
});

test('does not repeat credentials in its error', () => {
  expect(() => parseStoreUrl('s3://id:sec/ret@b/p')).toThrow(
    /^a backup URL must not contain [^@]*$/,
  );
});
