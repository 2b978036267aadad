/** Runs `npm run extreme -- --quick`. Its output names the seed and each shape that failed. */
import { testSeed } from '@conclave/testkit';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { run, tool } from '../testing/process.js';

const SEED = testSeed(process.env);
const TIMEOUT_MS = 900_000;

sampledEach<[name: string, flags: string[]]>(
  test,
  [['one member', ['--single']]],
  [['three members', []]],
)(
  'every RPC has an extreme shape, and the work of each shape grows linearly on %s',
  async (_name, flags) => {
    const args = [
      ...tool('system-tests/extreme/main.ts'),
      '--quick',
      '--seed',
      String(SEED),
      ...flags,
    ];
    const { code, stdout, stderr } = await run(process.execPath, args, { timeoutMs: TIMEOUT_MS });
    const problems = `${stdout}${stderr}`
      .split('\n')
      .filter((line) => /^(?!ok|extreme)./.test(line));
    expect({ code, problems }).toEqual({ code: 0, problems: [] });
  },
  TIMEOUT_MS,
);
