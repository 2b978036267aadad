import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { findCommand } from '../../shared/find-command.js';
import { COMMANDS } from '../command-table.js';

const CHECKS = join(__dirname, '../../../../../libs/client/diagnostics/src');

test('every conclavectl command in the advice of a finding exists', () => {
  const files = readdirSync(CHECKS).filter((name) => name.startsWith('check-'));
  const text = files.map((name) => readFileSync(join(CHECKS, name), 'utf8')).join();
  const named = [...text.matchAll(/conclavectl ([a-z][a-z -]*[a-z])/g)].map(
    ([, words]) => words ?? '',
  );
  expect(named.length).toBeGreaterThan(10);
  const unknown = named.filter(
    (words) => findCommand(words.split(' '), COMMANDS, []).type !== 'command',
  );
  expect(unknown).toEqual([]);
});
