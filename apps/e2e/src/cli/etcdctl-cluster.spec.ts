/**
 * Compares the maintenance, membership and user subcommands of conclavectl with etcdctl. Stdout and
 * exit codes must match in every output format, against both etcd and Conclave.
 */
import { sampledEach } from '@conclave/testkit/exhaustive';
import { CtlPair, type StoreKind, masked, reported } from '../testing/etcd/ctl-pair.js';
import { type CommandResult, run } from '../testing/process.js';
import { PEER_ETCD } from '../testing/etcd/releases.js';

const { minor } = PEER_ETCD;
const FORMS = ['simple', 'json', 'fields', 'table', 'protobuf'];

/** Indexes of the columns that etcdctl 3.6 added to `endpoint status` and `hashkv`. */
const NEW_CELLS = { status: new Set([3, 5, 6, 7, 14, 15]), hashkv: new Set([2]) };
const NEW_FIELDS =
  /^"(StorageVersion|DBSizeInUse|DBSizeQuota|DowngradeTargetVersion|DowngradeEnabled|HashRevision)" : .*\n/gm;
const NEW_JSON =
  /,"(storageVersion|dbSizeQuota|hash_revision|downgradeInfo)":("[^"]*"|\d+|\{[^}]*\})/g;

/** Converts the output of a current etcdctl to the format of the one on PATH. */
function toInstalledFormat(text: string, line: string): string {
  if (minor >= 6) return text;
  const fresh = /endpoint (status|hashkv)/.exec(line)?.[1] as keyof typeof NEW_CELLS | undefined;
  if (fresh === undefined) return text;
  const kept = text.split('\n').map((row) => {
    const mark = /^([|+])/.exec(row)?.[1] ?? (/^\S+, /.test(row) ? ', ' : null);
    if (mark === null) return row;
    const cells = (mark === ', ' ? row : row.slice(1, -1)).split(mark);
    const old = cells.filter((_cell, at) => !NEW_CELLS[fresh].has(at)).join(mark);
    return mark === ', ' ? old : mark + old + mark;
  });
  return kept.join('\n').replace(NEW_FIELDS, '').replace(NEW_JSON, '');
}

/**
 * Masks durations, sizes and column widths, and removes the lines that etcdctl 3.4 prints twice.
 */
function maskTimes(text: string): string {
  return text
    .replace(/\b\d+(\.\d+)?(µs|ms|s)\b/g, 'TIME')
    .replace(/("dbSize(InUse)?":|"DBSize(InUse)?" : )\d+|\b\d+(\.\d+)? k?B\b/g, '$1SIZE')
    .replace(/ +/g, ' ')
    .replace(/-+/g, '-')
    .replace(/^"Revision" : 0\n/gm, '')
    .replace(/^"RaftTerm" : \d+\n(?="RaftApplied)/gm, '');
}

const againstEach = sampledEach<StoreKind>(describe, ['member'], ['etcd']);

againstEach('against two servers of kind %s', (kind) => {
  let pair: CtlPair;

  beforeAll(async () => {
    pair = await CtlPair.start(kind);
  });
  afterAll(() => pair?.stop());

  /**
   * Runs a read-only command with both programs on one server, and compares all output except
   * times.
   */
  async function reads(line: string): Promise<void> {
    const env = { ETCDCTL_ENDPOINTS: pair.endpoints[1] };
    const [theirs, own] = await pair.both(line.split(' '), '', env);
    // etcdctl 3.4 panics on an etcd 3.4 response that has no header.
    if (minor === 4 && theirs.stderr.startsWith('panic: ')) return;
    const shown = ({ code, stdout, stderr }: CommandResult, text: string): object => {
      return { line, code, stdout: maskTimes(text || stdout), stderr: reported(stderr) };
    };
    const drawn = theirs.stdout
      .replace(/[┌┬┐├┼┤└┴┘]/g, '+')
      .replace(/─/g, '-')
      .replace(/│/g, '|');
    expect(shown(own, toInstalledFormat(own.stdout, line))).toEqual(shown(theirs, drawn));
  }

  /** Runs the commands with each program on its own server. */
  async function writes(lines: string): Promise<void> {
    for (const line of lines.trim().split(/\s*\n\s*/)) {
      const [theirs, own] = await pair.both(line.split(' '));
      const shown = ({ code, stdout, stderr }: CommandResult): object => {
        return { line, code, stdout: maskTimes(masked(stdout)), stderr: reported(stderr) };
      };
      expect(shown(own)).toEqual(shown(theirs));
    }
  }

  test('members, endpoints and alarms are printed as by etcdctl, in every format', async () => {
    for (const verb of ['member list', 'alarm list', 'endpoint status', 'endpoint hashkv']) {
      for (const form of FORMS) await reads(`${verb} -w ${form}`);
    }
    // etcdctl 3.4 prints the simple format to stderr.
    const forms = minor < 5 ? FORMS.filter((form) => form !== 'simple') : FORMS;
    for (const form of forms) await reads(`endpoint health -w ${form}`);
    await reads('endpoint status --cluster');
    await reads('endpoint hashkv --rev 1');
    if (minor >= 6) await reads('member list --hex -w fields');
  });

  test('alarms, compaction and defragmentation give the same results as with etcdctl', async () => {
    const env = { ETCDCTL_API: '3' };
    for (const endpoint of pair.endpoints) {
      for (const value of '1234')
        await run('etcdctl', ['--endpoints', endpoint, 'put', 'a', value], { env });
    }
    await writes(`
      compaction 2
      compaction 3 --physical
      compaction 2
      compaction 100
      compaction
      compaction x
      alarm disarm
      alarm disarm -w json
      alarm disarm x
      alarm list x`);
    if (minor >= 6) await writes('defrag\ndefrag --cluster\ndefrag -w json');
  });

  test('users and roles are managed as by etcdctl, in every format', async () => {
    await writes(`
      user add ann:a
      user add ann:b
      user add bob --no-password
      user list
      role add some
      role add some
      role list
      role grant-permission some readwrite d --prefix
      role grant-permission some read z --from-key
      role get some
      user grant-role ann some
      user get ann
      user get ann --detail
      role revoke-permission some z --from-key
      user revoke-role ann some
      user delete ann
      role delete some`);
    // conclavectl rejects the table format before it acts, and etcdctl only afterwards.
    for (const form of ['json', 'fields']) {
      await writes(`
        user add ann:a -w ${form}
        user list -w ${form}
        role add some -w ${form}
        role list -w ${form}
        role grant-permission some write b c -w ${form}
        role get some -w ${form}
        user grant-role ann some -w ${form}
        user get ann -w ${form}
        role revoke-permission some b c -w ${form}
        user revoke-role ann some -w ${form}
        role delete some -w ${form}
        user delete ann -w ${form}`);
    }
    await writes(`
      user add
      user add :a
      user get none
      role get
      role get none
      role grant-permission some all k
      user grant-role ann
      auth enable
      auth enable now
      auth disable
      user add root:a
      user grant-role root root
      --user root:a auth enable
      user list
      --user root:b user list
      --user root:a user list
      --user root:a auth disable`);
  });

  test('members are added, changed and removed as by etcdctl', async () => {
    await writes(`
      member add
      member add n2
      member add n2 http://127.0.0.1:1
      member remove
      member remove 123
      member update 123
      member update 123 --peer-urls http://127.0.0.1:1
      member promote 123
      move-leader
      move-leader 123`);
    if (minor >= 6) await writes('downgrade validate\ndowngrade validate 3.x\ndowngrade cancel');
  });
});
