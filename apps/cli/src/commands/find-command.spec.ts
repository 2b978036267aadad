import { findCommand } from '../shared/find-command.js';
import { CONNECTION_SWITCHES } from '../shared/flags/flag-table.js';
import { COMMANDS } from './command-table.js';

/** Returns the arguments that the subcommand receives, or a description of why there is none. */
function called(line: string): string {
  const args = line.split(' ').filter((word) => word !== '');
  const found = findCommand(args, COMMANDS, CONNECTION_SWITCHES);
  if (found.type === 'command') return found.args.join(' ');
  if (found.type === 'family') return `family ${found.path}`;
  return `unknown ${found.path}${found.meant === null ? '' : `, meant ${found.meant}`}`;
}

describe('findCommand', () => {
  it.each([
    ['member list -w json', 'member list -w json'],
    ['--endpoints E member list -w json', 'member list --endpoints E -w json'],
    [
      '--endpoints=E --insecure-transport member list',
      'member list --endpoints=E --insecure-transport',
    ],
    ['member --endpoints E list', 'member list --endpoints E'],
    ['get member', 'get member'],
    ['migrate --from A --to B', 'migrate --from A --to B'],
    ['migrate --from A switch --to B', 'migrate switch --from A --to B'],
  ])('accepts flags before and between the words: %s', (line, same) => {
    expect(called(line)).toBe(same);
  });

  it.each([
    ['mem li', 'member list'],
    ['wat a', 'watch a'],
    ['m list', 'unknown m'],
  ])('expands a unique prefix: %s', (line, whole) => {
    expect(called(line)).toBe(whole);
  });

  it.each([
    ['', 'family '],
    ['--endpoints', 'family '],
    ['member', 'family member'],
    ['frobnicate', 'unknown frobnicate'],
    ['memebr list', 'unknown memebr, meant member'],
    ['gte a', 'unknown gte, meant get'],
    ['PUT a b', 'unknown PUT, meant put'],
    ['set a b', 'unknown set, meant put'],
    ['delete a', 'unknown delete, meant del'],
    ['list app/', 'unknown list, meant get --prefix'],
    ['member rm 1', 'unknown member rm, meant member remove'],
    ['user ls', 'unknown user ls, meant user list'],
    ['status', 'unknown status, meant endpoint status'],
    ['snapshot statsu f', 'unknown snapshot statsu, meant snapshot status'],
    ['log cut', 'unknown log cut'],
  ])('distinguishes a missing subcommand from an unknown one: %p', (line, what) => {
    expect(called(line)).toBe(what);
  });
});
