/** Runs the failover examples of the tutorial: requests succeed when a member is killed. */
import { existsSync, mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { consoleSteps, outputPattern } from '../testing/doc-blocks.js';
import { REPO_ROOT } from '../testing/paths.js';
import { freeBasePort } from '../testing/ports.js';
import { TestProcess, run, until } from '../testing/process.js';

jest.setTimeout(900_000);
/** Allows for a build and five process starts on a busy machine. */
const READY_MS = 180_000;

const [KILL_LEADER] = consoleSteps('docs/getting-started/tutorial.md', 'Kill the leader');
const TUTORIAL_STEPS = consoleSteps('docs/getting-started/tutorial.md', 'Run a local cluster');
const [START, KILL, WRITE] = TUTORIAL_STEPS.map((step) => step.command) as [string, string, string];

interface Demonstration {
  /** The working directory of the commands, which contains `cluster-data`. */
  readonly directory: string;
  readonly port: number;
}

/** Runs the start command with free ports and a temporary data directory. */
async function start(demonstration: Demonstration): Promise<TestProcess> {
  const data = join(demonstration.directory, 'cluster-data');
  const flags = `--data ${data} --base-port ${demonstration.port}`;
  const cluster = new TestProcess('sh', ['-c', `cd ${REPO_ROOT} && exec ${START} ${flags}`]);
  const isReady = (): boolean => cluster.output.includes('cluster | ready: ');
  try {
    await until(
      'the cluster is ready or has exited',
      () => isReady() || cluster.exit !== null,
      READY_MS,
    );
  } catch (error) {
    await stop(demonstration, cluster);
    throw error;
  }
  if (cluster.exit !== null) throw new Error(cluster.output);
  return cluster;
}

/** Signals the cluster script directly, because npm does not forward SIGINT. */
async function stop({ directory }: Demonstration, cluster: TestProcess): Promise<void> {
  const owner = join(directory, 'cluster-data', 'owner.json');
  if (cluster.exit === null && existsSync(owner)) {
    process.kill((JSON.parse(readFileSync(owner, 'utf8')) as { pid: number }).pid, 'SIGINT');
    await cluster.ended;
  } else await cluster.stop('SIGINT');
}

/** Removes the figures that differ between runs, but not the number of errors. */
const withoutFigures = (text = ''): string => text.trim().replace(/\d+(?!\d| errors)/g, 'N');

sampledEach<[string, string]>(
  test,
  [['the leader', 'the first member']],
  [['the first member', 'the leader']],
)(
  'a write succeeds after %s is killed in a new cluster, and %s in the restarted one',
  async (first, second) => {
    const directory = mkdtempSync(join(tmpdir(), 'conclave-tutorial-'));
    const demonstration = { directory, port: await freeBasePort() };
    const shell = (command: string): ReturnType<typeof run> => {
      const ETCDCTL_ENDPOINTS = `127.0.0.1:${demonstration.port}`;
      const env = { ETCDCTL_API: '3', ETCDCTL_ENDPOINTS };
      return run('sh', ['-c', `cd ${directory} && ${command}`], { env });
    };
    for (const [isRestart, target] of [
      [false, first],
      [true, second],
    ] as const) {
      expect(existsSync(join(directory, 'cluster-data'))).toBe(isRestart);
      const cluster = await start(demonstration);
      try {
        const readyLine = (TUTORIAL_STEPS[0]?.output ?? '')
          .replace(':2379', `:${demonstration.port}`)
          .replace(':2389', `:${demonstration.port + 10}`);
        expect(cluster.output).toMatch(new RegExp(outputPattern(readyLine)));
        if (target === 'the leader') {
          const { command, output } = KILL_LEADER ?? {};
          const data = join(directory, 'cluster-data');
          const { stdout, stderr } = await shell(`cd ${REPO_ROOT} && ${command} -- --data ${data}`);
          expect(withoutFigures(stdout + stderr)).toBe(withoutFigures(output));
        } else expect(await shell(KILL)).toEqual({ code: 0, stdout: '', stderr: '' });
        expect(await shell(WRITE)).toEqual({ code: 0, stdout: 'OK\n', stderr: '' });
      } finally {
        await stop(demonstration, cluster);
      }
    }
  },
);
