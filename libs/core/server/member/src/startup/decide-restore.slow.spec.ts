import { type HostOptions, JoinCluster } from '../testing/join-cluster.js';

const LATEST = { restorePoint: 'latest' };
const restore = (options: string, isBackupUrl = true): HostOptions => ({
  restorePoint: 'p',
  restore: { url: 'other', isBackupUrl, hasTarget: options !== '', options },
});
const TO_5 = restore('--restore-to-revision 5');

function createdWith(options: HostOptions): JoinCluster {
  const cluster = new JoinCluster(3);
  for (const number of [1, 2, 3]) cluster.start(number, options);
  cluster.untilVoting(1, 2, 3);
  cluster.advance(5_000);
  return cluster;
}

test.each([
  ['a target', {}, TO_5, '--restore-to-revision 5'],
  ['another target', restore('--restore-to-revision 9'), TO_5, '--restore-to-revision 5'],
  ['the backup of another cluster', {}, restore('', false), '--restore-from other'],
])('a wiped member with %s waits, rejoins and reports it', (_name, before, options, flags) => {
  const cluster = createdWith(before);
  cluster.wipe(3);
  const host = cluster.start(3, options);
  cluster.advance(40_000);
  expect(host.outcome).toBeNull();
  expect(host.reason).toMatch(new RegExp(`^not restoring with ${flags}, .*stop all.* 45 s$`));
  cluster.untilVoting(3);
  expect(host.skipsRestore).toBe(true);

  cluster.crash(3);
  cluster.start(3, options);
  cluster.untilVoting(3);
  expect(host.skipsRestore).toBe(options.restore?.hasTarget);
});

test('a restore succeeds if the other hosts follow while the first one waits', () => {
  const cluster = createdWith({});
  for (const number of [1, 2, 3]) {
    cluster.wipe(number);
    cluster.start(number, TO_5);
    cluster.advance(30_000);
  }
  for (const number of [1, 2, 3]) {
    expect(cluster.host(number)).toMatchObject({
      restoring: 'p',
      votes: true,
      skipsRestore: false,
    });
  }
});

test.each([
  ['the flags of its restore', TO_5, TO_5],
  ['--restore-from after a restore', restore('', false), restore('', false)],
  ['--restore-from with its own backup', {}, LATEST],
])(
  'every member in turn rejoins at once and without a report, with %s',
  (_name, before, options) => {
    const cluster = createdWith(before);
    for (const number of [1, 2, 3, 1]) {
      cluster.wipe(number);
      const host = cluster.start(number, options);
      cluster.until(() => host.votes, 12_000);
      expect(host.skipsRestore).toBe(false);
      cluster.crash(number);
      cluster.start(number, options);
      cluster.advance(6_000);
      expect(host).toMatchObject({ votes: true, skipsRestore: false });
    }
  },
);

test('a member with unusable data does not wait, because no restore would use its directory', () => {
  const cluster = createdWith({});
  cluster.crash(3);
  const host = cluster.start(3, { ...TO_5, unusable: { cause: 'corrupt', message: '' } });
  cluster.until(() => host.votes, 12_000);
  expect(host.skipsRestore).toBe(true);
});

test('a mark creates one cluster, and none until it has been removed', () => {
  const store = { isMarkedNew: true, isReadOnly: true };
  const options: HostOptions = {
    ...LATEST,
    readBackups: (done) =>
      done({ isBackupUsed: false, isMarkedNew: store.isMarkedNew, point: null }),
    removeFirstStartMark: (done) => {
      store.isMarkedNew &&= store.isReadOnly;
      done(store.isReadOnly ? new Error('cannot delete') : undefined);
    },
  };
  const cluster = new JoinCluster(3);
  const startAll = (): unknown[] => {
    const hosts = [1, 2, 3].map((number) => cluster.start(number, options));
    cluster.advance(20_000);
    return hosts.map(({ outcome }) => outcome);
  };
  expect(startAll()).toEqual([null, null, null]);
  expect(cluster.host(1).reason).toBe('cannot delete');
  store.isReadOnly = false;
  cluster.untilVoting(1, 2, 3);

  // The cluster has uploaded nothing.
  for (const number of [1, 2, 3]) cluster.wipe(number);
  expect(startAll()).toEqual([null, null, null]);
  expect(cluster.host(1).reason).toContain('conclavectl backup init');
});
