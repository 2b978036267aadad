import type { BackupFacts } from './backup-facts.js';
import { chooseSource } from './choose-source.js';
import type { StartFacts, StartFlags } from './facts.js';

const URL = 'file:///mnt/my backups';
const OWN = { url: URL, isBackupUrl: true, hasTarget: false, options: '' };
const MISSING = { isBackupUsed: false, point: null };
const MARKED = { ...MISSING, isMarkedNew: true };
const problem = (pattern: RegExp): unknown => ({ problem: expect.stringMatching(pattern) });

function choose(restore: StartFlags['restore'], backups: BackupFacts, previous?: string): unknown {
  const facts = { flags: { backupUrl: URL, restore }, data: { type: 'empty', previous } };
  return chooseSource(facts as StartFacts, backups);
}

test('a missing backup starts no empty cluster, and the reason has both remedies', () => {
  expect(choose(OWN, MISSING)).toEqual(
    problem(
      /^there is no backup at .*mount .* `conclavectl backup init --from 'file:\/\/\/mnt\/my backups'`/,
    ),
  );
});

test('a location that is marked as new starts an empty cluster', () => {
  expect(choose(OWN, MARKED)).toBeNull();
});

test('without --restore-from, an unused location needs no mark', () => {
  expect(choose(null, MISSING)).toBeNull();
});

test('a backup takes precedence over a mark', () => {
  const used = { ...MARKED, isBackupUsed: true };
  expect(choose(OWN, { ...used, point: 'p' })).toBe('p');
  expect(choose(OWN, { ...used, point: { problem: 'damaged' } })).toEqual(problem(/^damaged$/));
  expect(choose(OWN, used)).toEqual(problem(/^there is no backup/));
  expect(choose(null, used)).toEqual(problem(/holds the backup of an existing cluster/));
});

test.each([
  ['another location', { ...OWN, isBackupUrl: false }],
  ['an earlier point', { ...OWN, hasTarget: true }],
])('a mark does not replace the restore of %s', (_name, restore) => {
  expect(choose(restore, MARKED)).toEqual(problem(/^there is no backup .* or omit it/));
});

test('a mark starts no empty cluster beside data that was moved aside', () => {
  expect(choose(OWN, MARKED, 'member.saved-1')).toEqual(problem(/^this member has had data/));
});
