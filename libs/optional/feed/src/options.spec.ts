import { StorageType, type StreamConfig } from '@nats-io/jetstream';
import { validateStream, emptyStreamTail } from './nats-stream.js';
import { FEED_FLAGS, feedOptions } from './options.js';

function read(set: Record<string, string>): { errors: string[]; options: unknown } {
  const errors: string[] = [];
  const text = (name: string): string => {
    return set[name] ?? FEED_FLAGS.find(([flag]) => flag === name)?.[2] ?? '';
  };
  const list = (name: string): string[] => text(name).split(',').filter(Boolean);
  const durationMs = (name: string): number => Number.parseFloat(text(name)) * 1_000;
  const number = (name: string): number => Number(text(name));
  return {
    options: feedOptions({ text, bool: () => false, list, number, durationMs }, errors),
    errors,
  };
}

test('disables the feed without servers', () => {
  expect(read({ 'feed-prefix': 'ignored.' })).toEqual({ options: null, errors: [] });
});

test('publishes all keys by default', () => {
  const { options, errors } = read({ 'feed-nats': 'nats://a:4222,b:4222' });
  expect(errors).toEqual([]);
  expect(options).toMatchObject({ prefix: 'conclave', stream: 'CONCLAVE', leaseTtlS: 5 });
});

test.each(['a', 'a:4222', 'tls://a:4222', '[::1]:4222', 'nats://[::1]', '::1'])(
  'accepts the server %s',
  (server) => expect(read({ 'feed-nats': server }).errors).toEqual([]),
);

test.each([
  'foo:bar:baz',
  'a:port',
  'a:',
  'a:0',
  'a:65536',
  ':4222',
  '[a]:4222',
  'nats://',
  'nats://ab3/SECRET@host:4222',
  'nats://user:12/SECRET@host',
  'TOKEN@host:4222',
])('rejects the server %s by its position', (server) => {
  const text =
    '--feed-nats: URL 2 must have the form nats://host:port or tls://host:port; put credentials in --feed-nats-token-file';
  expect(read({ 'feed-nats': `a,${server}` }).errors).toEqual([text]);
});

test('reports all errors at once', () => {
  const { errors } = read({
    'feed-nats': 'http://a/b',
    'feed-prefix': 'a.*',
    'feed-stream': 'a.b',
    'feed-stream-replicas': '9',
    'feed-lease-ttl': '1s',
    'feed-nats-creds-file': 'a',
    'feed-nats-token-file': 'b',
    'feed-nats-cert-file': 'c',
    'feed-key-prefix': '_conclave/feed',
  });
  expect(errors.length).toBe(8);
});

test('rejects a stream with other subjects, another retention policy or a mirror', () => {
  const good = { subjects: ['f.>'], retention: 'limits', storage: StorageType.File };
  const errorsOf = (fields: object): string[] =>
    validateStream({ ...good, ...fields } as unknown as StreamConfig, 'f');
  expect(errorsOf({})).toEqual([]);
  expect(errorsOf({ subjects: ['f.>', 'g'] })).toEqual(['its subjects are f.>, g, not f.>']);
  expect(errorsOf({ retention: 'workqueue' })).toEqual([
    'its retention policy is workqueue, not limits',
  ]);
  expect(errorsOf({ no_ack: true, sealed: true }).length).toBe(2);
  expect(errorsOf({ mirror: { name: 'g' } })).toEqual(['it mirrors or sources another stream']);
  // The values that NATS reports for unset options.
  expect(errorsOf({ first_seq: 0, max_msg_size: -1, max_msgs_per_subject: -1 })).toEqual([]);
});

test('treats an empty stream as new until its first sequence is used', () => {
  expect(emptyStreamTail({ first_seq: 0 }, 0)).toEqual({ type: 'new', lastSequence: 0 });
  expect(emptyStreamTail({ first_seq: 0 }, 1)).toEqual({ type: 'emptied', lastSequence: 1 });
  expect(emptyStreamTail({ first_seq: 1_000 }, 999)).toEqual({ type: 'new', lastSequence: 999 });
  expect(emptyStreamTail({ first_seq: 1_000 }, 1_000)).toMatchObject({ type: 'emptied' });
});

test.each([
  [
    { subject_transform: { src: '', dest: 'x.>' } },
    'it transforms subjects (subject_transform > to',
  ],
  [
    { discard: 'new', discard_new_per_subject: true },
    'it rejects new messages on existing subjects',
  ],
  [{ allow_msg_counter: true }, 'it accepts only counter messages (allow_msg_counter)'],
  [{ subject_delete_marker_ttl: 1e9 }, 'it inserts delete markers'],
  [
    { max_msg_size: 300 },
    'its message size limit is 300 bytes (max_msg_size), but headers alone require 1024',
  ],
])('rejects a stream that would lose or reject messages: %j', (fields, why) => {
  const good = { subjects: ['f.>'], retention: 'limits' };
  const errors = validateStream({ ...good, ...fields } as unknown as StreamConfig, 'f');
  expect(errors).toEqual([expect.stringContaining(why)]);
});
