/** Performs each column of the table in ADR 26, and compares what a client observes with its cells. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { assertDefined } from '@conclave/base';
import { Client } from '@conclave/sdk';
import { exhaustiveOnly, sampledEach } from '@conclave/testkit/exhaustive';
import { logged } from '../testing/cluster/auto-join.js';
import { NatsServer } from '../testing/feed/nats.js';
import { REPO_ROOT } from '../testing/paths.js';
import { until } from '../testing/process.js';
import { ROOT, RecoverySite, metric } from '../testing/recovery/recovery-site.js';
import { RememberingClient } from '../testing/recovery/remembering-client.js';

jest.setTimeout(200_000);

const [[, ...COLUMNS] = [], ...ROWS] = readFileSync(
  join(REPO_ROOT, 'docs/internals/adr/0026-revision-gaps.md'),
  'utf8',
)
  .split('\n')
  .filter((line) => line.startsWith('| '))
  .map((line) =>
    line
      .replaceAll(/[*`]/g, '')
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
const SAMPLE = ['recover continue', 'recover restore', 'Undone recovery'];

interface Procedure {
  readonly hasBackup?: boolean;
  /** Starts the timeline that is later lost. The default is an ordinary start. */
  readonly begin?: () => Promise<void>;
  readonly recover: () => Promise<void>;
}

let site: RecoverySite;
let nats: NatsServer;
afterEach(() => Promise.all([site?.cluster.stop(), nats?.stop()]));

const force = () => site.start('--force-new-cluster');
const revert = () => site.revert();
const restoreAtStart = () => site.restoreAtStart();
const restoreFile =
  (program: readonly string[], ...flags: string[]) =>
  () =>
    site.restoreOffline(...program, 'snapshot', 'restore', site.file, ...flags);

/** A member can report the backup's revision before it leads, and so before it skips any. */
async function revertWithBackup(): Promise<void> {
  await site.revert();
  await logged(site.voter, 'has returned to older data');
}

/** The reverted member has one election too. */
async function electTwice(): Promise<void> {
  await site.start();
  await site.stop();
  await site.start();
}

const PROCEDURES: Record<string, Procedure> = {
  'recover continue': { recover: () => site.revertDisk().then(() => site.recover('continue')) },
  'recover restore': {
    hasBackup: true,
    recover: () =>
      site.recover('restore', `--to-revision=${site.savedRevision}`, '--accept=lost-writes'),
  },
  'recover restore FILE': {
    recover: () => site.recover('restore', site.file, '--accept=lost-writes'),
  },
  '--force-new-cluster': { recover: () => site.revert('--force-new-cluster') },
  'Promoted standby': { recover: () => site.promoteStandby() },
  '--restore-from': { hasBackup: true, recover: restoreAtStart },
  'backup restore': {
    hasBackup: true,
    recover: () =>
      site.restoreOffline(
        'backup',
        'restore',
        `--from=${site.backupUrl}`,
        `--to-revision=${site.savedRevision}`,
      ),
  },
  'File with a gap': { recover: restoreFile([], '--initial-cluster-token=new') },
  'File without a gap': { recover: restoreFile(['etcdutl']) },
  'File with a bump, after a gap': {
    begin: force,
    recover: restoreFile(['etcdutl'], '--bump-revision=1000000000', '--mark-compacted'),
  },
  'Staging copy': { recover: () => site.startCopy() },
  'Reverted disks': { hasBackup: true, begin: electTwice, recover: revertWithBackup },
  'Reverted disks, no backup': { begin: electTwice, recover: revert },
  'Undone recovery': { hasBackup: true, begin: restoreAtStart, recover: revertWithBackup },
  'Undone recovery, no backup': { begin: force, recover: revert },
};

async function observeStandby(): Promise<string> {
  const { cluster, standby, voter } = site;
  if (voter === standby) return 'promoted';
  cluster.startMember(standby);
  let cell = '';
  await until(
    'the standby follows or is rejected',
    async () => {
      if (await site.standbyFollows()) cell = 'follows';
      else if ((await metric(voter, 'conclave_server_forked_peers')) > 0) cell = 'reported';
      else if (standby.process.output.includes('cluster ID mismatch')) cell = 'dropped';
      return cell !== '';
    },
    60_000,
  );
  return cell;
}

/** Writes `key` until the feed publishes it, and returns the number of gap messages in the stream. */
async function gapsUntil(key: string): Promise<number> {
  const client = new Client({ endpoints: site.voter.clientUrl, user: ROOT, timeoutMs: 60_000 });
  let counts: Record<string, number> = {};
  const isPublished = async (): Promise<boolean> => {
    await client.kv.put(key, '');
    const info = nats.manage(({ streams }) => streams.info('CONCLAVE', { subjects_filter: '>' }));
    counts = (await info.catch(() => null))?.state.subjects ?? {};
    return `conclave.${key}` in counts;
  };
  await until(`${key} is published`, isPublished, 60_000).finally(() => client.close());
  return counts['conclave.%gap'] ?? 0;
}

function observeWarning(): string {
  if (site.restoreOutput.includes('Warning:')) return 'restore';
  return /has returned to older data|cluster never reached/.test(site.voter.process.output)
    ? 'log'
    : 'none';
}

test('the table has a column for each procedure', () => {
  expect(COLUMNS).toEqual(Object.keys(PROCEDURES));
});

sampledEach(
  test,
  SAMPLE,
  COLUMNS.filter((column) => !SAMPLE.includes(column)),
)('%s', async (column) => {
  const { hasBackup = false, begin, recover } = assertDefined(PROCEDURES[column], 'a procedure');
  nats = await NatsServer.start();
  site = await RecoverySite.start(hasBackup, [`--feed-nats=${nats.url}`]);
  const client = new RememberingClient(site);
  await client.prepare();
  await gapsUntil('saved');
  if (column === 'Promoted standby') {
    await until('the feed has recorded the standby as an owner', async () =>
      (await site.cli('get', '_conclave/feed-owner/CONCLAVE')).includes('=standby'),
    );
  }
  await site.save();
  await (begin?.() ?? site.start());
  const gaps = await gapsUntil('lost');
  const memory = await client.use();
  await site.archived();
  await recover();
  await site.archived();
  const observed = {
    ...(await client.compare(memory)),
    'Feed position': (await gapsUntil('new')) > gaps ? 'gap' : 'continues',
    Standby: await observeStandby(),
    Warning: observeWarning(),
  };
  if (column.startsWith('recover ')) {
    expect(site.voter.process.output).toMatch(/gap canceled a watch","user":"\w+","remote":"[^"]/);
  }
  const at = 1 + COLUMNS.indexOf(column);
  expect(observed).toEqual(Object.fromEntries(ROWS.map((row) => [row[0], row[at]])));
});

exhaustiveOnly(test)('follow() returns to the restored state without a revision gap', async () => {
  site = await RecoverySite.start(false);
  await site.cli('put', 'k', 'saved');
  await site.save();
  await site.start();
  const client = new Client({ endpoints: site.voter.clientUrl, user: ROOT, timeoutMs: 60_000 });
  const states = client.follow('k')[Symbol.asyncIterator]();
  const next = async () => (await states.next()).value?.get('k')?.text();
  try {
    expect(await next()).toBe('saved');
    await client.kv.put('k', 'lost');
    expect(await next()).toBe('lost');
    await restoreFile(['etcdutl'])();
    expect(await next()).toBe('saved');
  } finally {
    client.close();
  }
});
