import { Author } from '@conclave/wire';
import { describeChange, authorName, authorAddress } from './author-text.js';

const author = (fields: Partial<Author>): Author => Author.create({ timeMs: 1, ...fields });

test('a change is told by what it did, and a lease by what it is', () => {
  expect(describeChange(author({ version: 1 }))[0]).toBe('created');
  expect(describeChange(author({ version: 2 }))[0]).toBe('changed');
  expect(describeChange(author({ deleted: true }))[0]).toBe('deleted');
  expect(describeChange(author({ deleted: true, method: 'LeaseExpire' }))[0]).toBe('expired');
});

test('who it was is a name, nobody’s, or not known', () => {
  expect(authorName(author({ user: 'ann' }))).toBe('ann');
  expect(authorName(author({}))).toBe('anonymous');
  expect(authorName(author({ timeMs: 0 }))).toBe('');
  expect(authorName(author({ method: 'LeaseExpire' }))).toBe('lease expiry');
});

test('where they were has the gateway in it', () => {
  expect(authorAddress(author({ address: '10.0.0.7' }))).toBe('10.0.0.7');
  expect(authorAddress(author({ address: '10.0.0.7', gateway: 'g1' }))).toBe(
    '10.0.0.7 via gateway g1',
  );
  expect(authorAddress(author({ gateway: 'g1' }))).toBe('via gateway g1');
  expect(authorAddress(author({}))).toBe('');
});
