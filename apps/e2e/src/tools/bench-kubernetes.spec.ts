/** The Kubernetes benchmark and the soak test run against real members, at a very small size. */
import { mkdtempSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import { run, tool } from '../testing/process.js';

const TIMEOUT_MS = 180_000;
const SMALL = '--pods 200 --nodes 20 --pod-bytes 256 --compact-seconds 0.4';

describe('bench with the Kubernetes workload', () => {
  let directory: string;
  beforeEach(() => (directory = mkdtempSync(join(tmpdir(), 'bench-kubernetes-'))));
  afterEach(() => rmSync(directory, { recursive: true, force: true }));

  async function runTool(file: string, flags: string) {
    const json = join(directory, 'results.json');
    const args = [...tool(file), ...flags.split(' '), '--dir', directory, '--json', json];
    const result = await run(process.execPath, args, { timeoutMs: TIMEOUT_MS });
    expect(result).toMatchObject({ code: 0, stderr: '' });
    expect(readdirSync(directory)).toEqual(['results.json']);
    return { stdout: result.stdout, saved: JSON.parse(readFileSync(json, 'utf8')) };
  }

  it(
    'measures the selected phases on one fill and saves them',
    async () => {
      const phases = ['list', 'page', 'hash', 'backup', 'mix', 'restart'];
      const { stdout, saved } = await runTool(
        'bench/main.ts',
        `kubernetes ${SMALL} --rounds 1 --seconds 0.5 --mix-rate 200 --phases ${phases.join()}`,
      );
      expect(Object.keys(saved.scenarios)).toEqual(
        ['fill', ...phases, 'peak'].map((phase) => `5k-nodes/${phase}`),
      );
      expect(stdout).toContain('| Missing watch events in that run | 0 |');
    },
    2 * TIMEOUT_MS,
  );

  exhaustiveOnly(it)(
    'passes a soak test with both kinds of kill and a replacement',
    async () => {
      const { stdout } = await runTool(
        'system-tests/soak/main.ts',
        `kubernetes ${SMALL} --minutes 0.02 --rate 50 --down-seconds 0.1`,
      );
      expect(stdout).toContain('faults: leader kill 1, replacement 1, follower kill 1');
      expect(stdout).toMatch(/\nPASSED\n$/);
    },
    2 * TIMEOUT_MS,
  );
});
