import { bootstrapConflict } from './bootstrap-state.js';

test('only the initial members need valid and distinct names', () => {
  const conflictOf = (...names: (string | null)[]): string | null =>
    bootstrapConflict(names.map((name, i) => ({ name, isFounder: i < 2 })));
  expect(conflictOf('a', 'a')).toBe('more than one member has the name a');
  expect(conflictOf('a', null)).toBe('a registration is invalid');
  expect(conflictOf('a', 'b', 'a', null)).toBeNull();
});
