/** `--wal-dir` stores the log in a separate directory, for the member and for the tools. */
import { existsSync, mkdtempSync, renameSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { etcdctl, memberAddressFlags } from '../testing/cluster/cluster.js';
import { freePorts } from '../testing/ports.js';
import { type TestProcess, bundle, run, startApp, until } from '../testing/process.js';

test('a member stores its log in --wal-dir, finds it without the flag, and accepts a moved directory', async () => {
  const root = mkdtempSync(join(tmpdir(), 'conclave-e2e-'));
  const [data, log, moved] = [join(root, 'data'), join(root, 'log'), join(root, 'moved')];
  const [client, peer] = await freePorts(2);
  const [clientUrl, peerUrl] = [`http://127.0.0.1:${client}`, `http://127.0.0.1:${peer}`];
  let member: TestProcess | null = null;
  const start = (...flags: string[]): TestProcess => {
    const place = memberAddressFlags({ name: 'm', dataDir: data, clientUrl, peerUrl });
    return (member = startApp('node', [...place, '--initial-cluster', `m=${peerUrl}`, ...flags]));
  };
  /** Starts the member, checks the earlier write, and stops it. */
  const serves = async (...flags: string[]): Promise<void> => {
    const started = start(...flags);
    await until('it serves', () => started.output.includes('serving client traffic'));
    expect((await etcdctl(clientUrl, ['get', 'k'])).stdout).toBe('k\nv\n');
    await started.stop('SIGTERM');
  };
  try {
    const initial = start('--wal-dir', log);
    await until('it serves', () => initial.output.includes('serving client traffic'));
    expect((await etcdctl(clientUrl, ['put', 'k', 'v'])).stdout).toBe('OK\n');
    // The write exists only in the log.
    await initial.stop('SIGKILL');
    expect(['log', 'raft'].some((name) => existsSync(join(data, 'member', name)))).toBe(false);
    const dump = await run(process.execPath, [
      bundle('cli'),
      'log',
      'dump',
      '--data-dir',
      data,
      '--decode',
    ]);
    expect(dump.stdout).toContain('put');
    await serves();
    const refused = start('--wal-dir', moved);
    expect(await refused.ended).toEqual({ code: 1, signal: null });
    expect(refused.output).toContain(`the WAL of this member is in ${log}, not in ${moved}`);
    renameSync(log, moved);
    await serves('--wal-dir', moved);
  } finally {
    await (member as TestProcess | null)?.stop();
  }
});
