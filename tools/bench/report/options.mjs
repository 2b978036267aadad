// The flags of the `report` command.
import { parseArgs } from 'node:util';
import rows from './rows.cjs';
import scenarios from './scenarios.cjs';

const FLAGS = {
  only: { type: 'string' },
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
      return { faults: [`--only takes ${[...IDS].join(', ')}, not ${unknown.join(', ')}`] };
    }
    const own = { verb: 'report', from: '', docs: '', ...rest, quick, help };
    return { options: { ...defaults, ...own, only: only === '' ? null : ids, results: json } };
  } catch (error) {
    return { faults: [error.message] };
  }
}
