/** Replays saved scenarios that once failed. */
import fs from 'node:fs';
import path from 'node:path';
import * as cluster from './cluster/index.js';
import * as consensus from './consensus/index.js';

const DIRECTORY = path.join(__dirname, '../testdata/regressions');

test.each(fs.readdirSync(DIRECTORY).sort())(
  '%s passes',
  (name) => {
    const scenario = JSON.parse(fs.readFileSync(path.join(DIRECTORY, name), 'utf8'));
    const { runScenario } = name.startsWith('l2-') ? cluster : consensus;
    const { exitCode, message } = runScenario(scenario);
    expect({ exitCode, message }).toEqual({ exitCode: 0, message: '' });
  },
  60_000,
);
