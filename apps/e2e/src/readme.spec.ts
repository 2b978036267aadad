/**
 * README's "The first ten minutes", command by command: each prints what is printed there. Ids, sizes and
 * ports differ from run to run; an id that a command printed takes the place of README's in later commands.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from './testing/ports.js';
import { TestProcess, until } from './testing/process.js';

jest.setTimeout(120_000);

const ROOT = join(__dirname, '../../..');

interface Step {
  readonly command: string;
  readonly output: string;
}

function steps(section: string): Step[] {
  const readme = readFileSync(join(ROOT, 'README.md'), 'utf8');
  const text = readme.split(/^## /m).find((part) => part.startsWith(section)) ?? '';
  const blocks = text.match(/(^ {4}.*\n|^\n(?= {4}))+/gm) ?? [];
  return blocks.flatMap((block) =>
    block
      .replace(/^ {4}/gm, '')
      .trim()
      .split(/^\$ /m)
      .slice(1)
      .map((step) => {
        const end = step.indexOf('\n');
        return end < 0
          ? { command: step, output: '' }
          : { command: step.slice(0, end), output: step.slice(end + 1).trim() };
      }),
  );
}

/** What README prints, as a pattern: the parts that nobody can foresee are groups or left open. */
function pattern(output: string): RegExp {
  const words = output
    .replace(/-{3,}/g, '-')
    .split(/\s+/)
    .map((word) => word.replace(/[.*+?^${}()|[\]\\]/g, '\\$&'));
  return new RegExp(
    `^${words.join('\\s+')}$`
      .replace(/\b[\da-f]{16}\b/g, '([\\da-f]{15,16})')
      .replace(/"\d{17,}"/g, '"\\d+"')
      .replace(/:2379\b/g, ':\\d+')
      .replace(/\b\d+\\\.\d\\s\+kB/, '[\\d.]+\\s+kB')
      .replace(/remaining\\\(\d+s/, 'remaining\\(\\d+s'),
  );
}

async function runInShell(command: string, port: number, done: RegExp): Promise<string> {
  const child = spawn('bash', ['-c', command.replaceAll(':2379', `:${port}`)], {
    detached: true,
    env: { ...process.env, ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: `127.0.0.1:${port}` },
  });
  let output = '';
  let ended = false;
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk) => (output += String(chunk)));
  }
  child.on('close', () => (ended = true));
  const shown = (): string => output.replace(/-{3,}/g, '-').trim();
  await until(command, () => ended || (command.includes(' watch ') && done.test(shown())), 30_000);
  // A watch goes on until Ctrl-C.
  if (!ended) process.kill(-(child.pid as number), 'SIGINT');
  return shown();
}

test('the first ten minutes print what README says', async () => {
  const [start, ...rest] = steps('The first ten minutes') as [Step, ...Step[]];
  expect(rest.length).toBeGreaterThan(12);
  const data = mkdtempSync(join(tmpdir(), 'conclave-readme-'));
  const [port, peer] = (await freePorts(2)) as [number, number];
  const url = `http://127.0.0.1:${port}`;
  const peerUrl = `http://127.0.0.1:${peer}`;
  const flags = [
    ...['--data-dir', join(data, 'd'), '--listen-client-urls', url, '--advertise-client-urls', url],
    ...['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl],
    ...['--initial-cluster', `default=${peerUrl}`],
  ];
  expect(start.command).toBe('npm start');
  // A process group of its own, since npm starts a shell that starts the member.
  const member = new TestProcess('setsid', ['npm', '--prefix', ROOT, 'start', '--', ...flags]);
  try {
    const messages = [...start.output.matchAll(/"msg":"([^"]+)"/g)].map((m) => m[1] as string);
    expect(messages).toHaveLength(3);
    for (const message of messages) {
      await until(message, () => member.output.includes(message), 60_000);
    }
    // Half a second later, and one entry more: nobody types faster.
    const isSettled = (): boolean => member.output.includes('updated cluster feature number');
    await until('the member has done what a start leaves', isSettled);
    const ids = new Map<string, string>();
    for (const { command, output } of rest) {
      const wanted = pattern(output);
      const typed = command.replace(/\b[\da-f]{16}\b/g, (id) => ids.get(id) ?? id);
      const shown = await runInShell(typed, port, wanted);
      expect({ command, shown }).toEqual({ command, shown: expect.stringMatching(wanted) });
      const told = output.match(/\b[\da-f]{16}\b/g) ?? [];
      const real = (wanted.exec(shown) ?? []).slice(1);
      told.forEach((id, i) => ids.set(id, real[i] as string));
    }
  } finally {
    if (member.exit === null) process.kill(-member.pid, 'SIGTERM');
    await member.ended;
  }
});
