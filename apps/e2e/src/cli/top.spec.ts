/**
 * `conclavectl top` runs until q on a terminal and once in a pipe. Stored data is always escaped.
 */
/* oxlint-disable no-control-regex */
import { encodeUtf8 } from '@conclave/base';
import { TestCluster } from '../testing/cluster/cluster.js';
import { conclavectl } from '../testing/cluster/membership.js';
import { type CommandResult, bundle } from '../testing/process.js';
import { runOnTerminal } from '../testing/terminal.js';
import { RawClient } from '../testing/clients/raw-client.js';
import { StockEtcd } from '../testing/etcd/stock-etcd.js';

const open: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of open.splice(0).reverse()) await close();
});

/** Reads a key in a loop. */
function busyClient(endpoint: string, key: string): void {
  const client = new RawClient(endpoint);
  let isOpen = true;
  const asking = (async () => {
    while (isOpen) await client.put({ key: encodeUtf8(key), value: encodeUtf8('v') });
  })();
  open.push(async () => {
    isOpen = false;
    await asking;
    client.close();
  });
}

/**
 * Runs a command on a 40-column terminal, types `key` once `text` appears, and returns the output.
 */
function onTerminal(args: readonly string[], text: string, key: string): Promise<CommandResult> {
  return runOnTerminal([process.execPath, bundle('cli'), ...args], [{ after: text, keys: key }]);
}

test('shows the busiest prefix and client, also through a gateway, until q is pressed', async () => {
  const cluster = await TestCluster.start({ members: 1, gateways: 1 });
  open.push(() => cluster.stop());
  busyClient(cluster.endpoints, 'busy/keys/\x1b[31mred');
  busyClient(cluster.members[0]?.clientUrl ?? '', 'busy/keys/b');
  const once = await conclavectl(cluster.endpoints, ['top', '-w', 'json']);
  const view = JSON.parse(once.stdout) as {
    readonly prefixes: readonly { prefix: string; writes: number }[];
    readonly clients: readonly { client: string; calls: number }[];
  };
  expect(view.prefixes[0]).toMatchObject({ prefix: 'busy/keys/' });
  expect(view.prefixes[0]?.writes).toBeGreaterThan(1);
  expect(view.clients.map(({ client }) => client).sort()).toEqual(['127.0.0.1', 'gateway g1']);
  const args = ['top', '--endpoints', cluster.endpoints, '--interval', '500ms'];
  const live = await onTerminal(args, 'busy/keys/', 'q');
  expect(live.code).toBe(0);
  // It switches to the alternate screen and hides the cursor, and restores both.
  expect(live.stdout).toMatch(/^\x1b\[\?1049h\x1b\[\?25l[\s\S]*\x1b\[\?25h\x1b\[\?1049l$/);
  const frames = live.stdout.replaceAll('\x1b[H', '\r\n');
  const lines = frames.replace(/\x1b\[[?\d]*[a-zA-Z]/g, '').split('\r\n');
  expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(40);
});

test('against etcd, top shows members and explains why the other tables are missing', async () => {
  const etcd = await StockEtcd.start();
  open.push(() => etcd.remove());
  const { code, stdout } = await conclavectl(etcd.endpoints, ['top', '--interval', '500ms']);
  expect([code, stdout]).toEqual([0, expect.stringMatching(/^MEMBER .*\ne1 \(leader\) /)]);
  expect(stdout).toContain('prefixes, clients and watches: not supported by this server');
});

test('keys and values cannot inject terminal escape sequences', async () => {
  const cluster = await TestCluster.start({ members: 1 });
  open.push(() => cluster.stop());
  const client = new RawClient(cluster.endpoints);
  open.push(() => client.close());
  const [key, value] = [encodeUtf8('k\x1b]0;x\x07'), encodeUtf8('line\n\u009b31m\u202e')];
  await client.put({ key, value });
  const { header } = await client.put({ key, value: encodeUtf8('other') });
  const rev = String((header?.revision ?? 0) - 1);
  for (const args of [
    ['diff', '--rev', rev],
    ['export', '--rev', rev],
    ['import', '-', '--dry-run'],
  ]) {
    const input = JSON.stringify({ key: 'k\x1b]0;x\x07', value: 'v' });
    const result = await onTerminal(
      [...args, '--endpoints', cluster.endpoints],
      '',
      `${input}\n\x04`,
    );
    // Remove the program's own colors, and the erasure of its progress bar.
    const shown = result.stdout.replace(/\x1b\[(\d+m|K)/g, '');
    expect(shown).toContain(args[0] === 'export' ? 'k\\u001b]0;x\\u0007' : 'k\\x1b]0;x\\x07');
    expect(shown).not.toMatch(/[\x1b\x07\x80-\x9f\u202e]/);
  }
});
