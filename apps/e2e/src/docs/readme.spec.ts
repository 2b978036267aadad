/** Runs the README's shell blocks, with only the ports replaced. */
import { existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import { codeBlocks } from '../testing/doc-blocks.js';
import { freePorts } from '../testing/ports.js';
import { TestProcess, bundle, runApp, startApp, until } from '../testing/process.js';

/** Replaces each port with a free one. A port such as `${i}2379` becomes one free port per member. */
async function withFreePorts(script: string, defaultPort: string): Promise<string> {
  const address = /(?<=127\.0\.0\.1:)(\$\{i\})?\d+/g;
  const documented = [...new Set(script.match(address))];
  const ports = await freePorts(3 * documented.length);
  const body = script.replaceAll(address, (port, perMember?: string) => {
    const offset = 3 * documented.indexOf(port);
    return perMember === undefined ? String(ports[offset]) : `\${ports[${offset} + i - 1]}`;
  });
  return [
    `ports=(${ports.join(' ')})`,
    `export ETCDCTL_ENDPOINTS=127.0.0.1:${ports[3 * documented.indexOf(defaultPort)]}`,
    body,
  ].join('\n');
}

const DISCOVERY = codeBlocks('README.md', 'sh', 'Bootstrap a cluster by discovery').join('');

/** Runs `blocks`, which end with the one for discovery, and passes the process IDs of their servers to `use`. */
async function withCluster(
  blocks: string,
  defaultPort: string,
  use: (pids: number[], directory: string, stdout: string) => Promise<void> | void,
): Promise<void> {
  const body = await withFreePorts(blocks, defaultPort);
  const script = `${body}\necho "script exited with $?; jobs" $(jobs -p)\nwait`;
  const directory = mkdtempSync(join(tmpdir(), 'conclave-readme-'));
  symlinkSync(dirname(bundle('node')), join(directory, 'dist'));
  // The script leaves its servers running. A process group lets the test stop all of them.
  const shell = new TestProcess('setsid', ['bash', '-c', `cd '${directory}' || exit\n${script}`]);
  let stdout = '';
  shell.child.stdout?.on('data', (chunk) => (stdout += String(chunk)));
  try {
    await until('the script has finished', () => stdout.includes('script exited'), 90_000);
    const started = [...stdout.matchAll(/^[\da-f]+, started, (\w+), /gm)].map((match) => match[1]);
    expect({ stdout, started: started.toSorted() }).toEqual({
      stdout: expect.stringContaining('script exited with 0'),
      started: ['n1', 'n2', 'n3'],
    });
    await use((/; jobs (.*)/.exec(stdout)?.[1] ?? '').split(' ').map(Number), directory, stdout);
  } finally {
    if (shell.exit === null) process.kill(-shell.pid, 'SIGKILL');
    await shell.ended;
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Other tests run the blocks for npm, Docker and TLS. These servers take their ports instead. */
const EARLIER_SERVERS = `node dist/conclave-discovery.js --listen-client-urls http://127.0.0.1:8087 --data-dir earlier &
node dist/conclave-node.js --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379 \\
  --listen-peer-urls http://127.0.0.1:2380 --initial-advertise-peer-urls http://127.0.0.1:2380 &
curl -sf --retry 60 --retry-delay 1 --retry-connrefused http://127.0.0.1:2379/readyz
curl -s --retry 60 --retry-delay 1 --retry-connrefused http://127.0.0.1:8087/health >/dev/null
`;

test('the blocks work in order, while the earlier servers still run', () => {
  const blocks = codeBlocks('README.md', 'sh')
    .filter((block) => !/^(npm |docker |trial=)/m.test(block))
    // A reader interrupts the stream of events.
    .map((block) => block.replace(/^curl -N .*?'(?=\s+#)/m, '{ $& & } | grep -m 1 services/web/1'));
  return withCluster(EARLIER_SERVERS + blocks.join(''), '2379', (pids, _directory, stdout) => {
    expect(pids).toHaveLength(7);
    expect(stdout).toMatch(/OK\ngreeting\nhello\nhello.*"value":"10\.0\.0\.5:8080"/s);
  });
});

exhaustiveOnly(test)(
  'the emergency procedures work for that cluster',
  () =>
    withCluster(DISCOVERY, '2479', async (all, cwd) => {
      const pids = all.slice(1, 4);
      const flags = pids.map((pid, i) => [
        ...readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0').slice(2, -1),
        `--data-dir=${cwd}/n${i + 1}.etcd`,
      ]);
      const gateway = /ETCDCTL_ENDPOINTS=([^\0]+)/.exec(
        readFileSync(`/proc/${pids[0]}/environ`, 'utf8'),
      );
      const cli = (...args: string[]) =>
        runApp('cli', args, { cwd, env: { ETCDCTL_ENDPOINTS: gateway?.[1] ?? '' } });
      const stop = async (...members: number[]): Promise<void> => {
        for (const pid of members.map((i) => pids[i] as number)) {
          if (existsSync(`/proc/${pid}`)) process.kill(pid, 'SIGKILL');
          await until('the exit', () => !existsSync(`/proc/${pid}`));
        }
      };
      /** Follows the row "Any other", and waits until the cluster has `size` voters and the saved value. */
      const recover = async (members: number[], size: number, ...args: string[]): Promise<void> => {
        for (const i of members) {
          expect(await cli('recover', ...args, '--', ...(flags[i] ?? []))).toMatchObject({
            code: 0,
            stdout: expect.stringContaining('is prepared'),
          });
        }
        const started = members.map((i) => startApp('node', flags[i] ?? []));
        for (const [n, i] of members.entries()) pids[i] = started[n]?.pid as number;
        await until(
          `${size} voters after ${args[0]}`,
          async () =>
            started.every(({ output }) => output.includes('ready to serve')) &&
            (await cli('member', 'list')).stdout.match(/ started.*false$/gm)?.length === size,
          90_000,
        );
        expect((await cli('get', 'k')).stdout).toBe('k\nsaved\n');
      };
      try {
        await cli('put', 'k', 'saved');
        await cli('snapshot', 'save', 'today.backup');
        await stop(2);
        rmSync(join(cwd, 'n3.etcd/member/raft'), { recursive: true });
        await recover([2], 3, 'rejoin');
        await stop(1, 2, 0);
        await recover([0], 1, 'continue');
        await recover([1, 2], 3, 'rejoin', '--accept=lost-writes');
        await cli('put', 'k', 'lost');
        await stop(0, 1, 2);
        await recover([0, 1, 2], 3, 'restore', 'today.backup', '--accept=lost-writes');
      } finally {
        await stop(0, 1, 2);
      }
    }),
  400_000,
);
