/** Runs the README's script for bootstrapping a cluster by discovery, with only the ports replaced. */
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { codeBlocks } from '../testing/doc-blocks.js';
import { freePorts } from '../testing/ports.js';
import { TestProcess, bundle, until } from '../testing/process.js';

/** Replaces each port with a free one. A port such as `${i}2379` becomes one free port per member. */
async function withFreePorts(script: string): Promise<string> {
  const address = /(?<=127\.0\.0\.1:)(\$\{i\})?\d+/g;
  const documented = [...new Set(script.match(address))];
  const ports = await freePorts(3 * documented.length);
  const body = script.replaceAll(address, (port, perMember?: string) => {
    const offset = 3 * documented.indexOf(port);
    return perMember === undefined ? String(ports[offset]) : `\${ports[${offset} + i - 1]}`;
  });
  // The script's conclavectl uses the default endpoint, which is the gateway.
  const gatewayPort = ports[3 * documented.indexOf('2379')] as number;
  return [
    `ports=(${ports.join(' ')})`,
    `export ETCDCTL_ENDPOINTS=127.0.0.1:${gatewayPort}`,
    body,
  ].join('\n');
}

test('the discovery script in the README starts three members and lists them', async () => {
  const [block = ''] = codeBlocks('README.md', 'sh', 'Bootstrap a cluster by discovery');
  const script = `${await withFreePorts(block)}\necho "script exited with $?"\nwait`;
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
  } finally {
    if (shell.exit === null) process.kill(-shell.pid, 'SIGKILL');
    await shell.ended;
    rmSync(directory, { recursive: true, force: true });
  }
});
