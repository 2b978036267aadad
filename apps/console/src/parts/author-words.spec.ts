import { Author } from '@conclave/wire';
import { deedOf, nameOf, whereOf } from './author-words.js';

const author = (fields: Partial<Author>): Author => Author.create({ timeMs: 1, ...fields });

test('a change is told by what it did, and a lease by what it is', () => {
  expect(deedOf(author({ version: 1 }))[0]).toBe('created');
  expect(deedOf(author({ version: 2 }))[0]).toBe('changed');
  expect(deedOf(author({ deleted: true }))[0]).toBe('deleted');
  expect(deedOf(author({ deleted: true, method: 'LeaseExpire' }))[0]).toBe('expired');
});

test('who it was is a name, nobody’s, or not known', () => {
  expect(nameOf(author({ user: 'ann' }))).toBe('ann');
  expect(nameOf(author({}))).toBe('anonymous');
  expect(nameOf(author({ timeMs: 0 }))).toBe('');
  expect(nameOf(author({ method: 'LeaseExpire' }))).toBe('lease expiry');
});

test('where they were has the gateway in it', () => {
  expect(whereOf(author({ address: '10.0.0.7' }))).toBe('10.0.0.7');
  expect(whereOf(author({ address: '10.0.0.7', gateway: 'g1' }))).toBe('10.0.0.7 via gateway g1');
  expect(whereOf(author({ gateway: 'g1' }))).toBe('via gateway g1');
  expect(whereOf(author({}))).toBe('');
});
