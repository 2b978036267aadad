/** Runs `npm run extreme -- --quick`. Its output names the seed and each shape that failed. */
import { run, tool } from '../testing/process.js';

const TIMEOUT_MS = 300_000;

test(
  'every RPC has an extreme shape, and the work of each shape grows linearly',
  async () => {
    const args = [...tool('extreme/main.ts'), '--quick'];
    const { code, stdout, stderr } = await run(process.execPath, args, { timeoutMs: TIMEOUT_MS });
    const problems = `${stdout}${stderr}`
      .split('\n')
      .filter((line) => /^(?!ok|extreme)./.test(line));
    expect({ code, problems }).toEqual({ code: 0, problems: [] });
  },
  TIMEOUT_MS,
);
