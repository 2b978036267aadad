// The flags of the `report` command.
import { parseArgs } from 'node:util';
import rows from './rows.cjs';
import scenarios from './scenarios.cjs';

const FLAGS = {
  only: { type: 'string' },
  against: { type: 'string' },
  rounds: { type: 'string', default: '5' },
  peer: { type: 'string' },
  json: { type: 'string' },
  from: { type: 'string' },
  docs: { type: 'string' },
  dir: { type: 'string' },
  quick: { type: 'boolean' },
  help: { type: 'boolean', short: 'h' },
};
const IDS = new Set([...rows.ROWS, ...scenarios.SCENARIOS].map(({ id }) => id));

/** `defaults` are the options of the other commands. Returns `{options}` or `{errors}`. */
export function readReportOptions(args, defaults) {
  try {
    const { values } = parseArgs({ args, options: FLAGS });
    const { json = '', only = '', quick = false, help = false, ...rest } = values;
    const ids = only === '' ? [...IDS] : only.split(',');
    const unknown = ids.filter((id) => !IDS.has(id));
    if (unknown.length > 0 && !help) {
      return {
        errors: [`--only must be one of ${[...IDS].join(', ')}, got ${unknown.join(', ')}`],
      };
    }
    const rounds = Number(rest.rounds);
    if (!Number.isInteger(rounds) || rounds < 1) {
      return { errors: [`--rounds must be a positive integer, got ${rest.rounds}`] };
    }
    const own = { command: 'report', from: '', docs: '', ...rest, rounds, quick, help };
    return { options: { ...defaults, ...own, only: only === '' ? null : ids, results: json } };
  } catch (error) {
    return { errors: [error.message] };
  }
}
