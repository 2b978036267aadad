/** The scenarios that lose volumes. Each follows the steps in docs/guides/operators/helm.md. */
import * as assert from 'node:assert/strict';
import { KvService } from '@conclave/wire';
import { codeBlocks } from '../../../../apps/e2e/src/testing/doc-blocks.js';
import { followClientAdvice } from '../../../../apps/e2e/src/testing/recovery/follow-advice.js';
import { messageOf } from '../../../command.js';
import { seconds, until } from '../engine.js';
import { MEMBERS, NAME, type Release, WAIT_S, isReady } from './release.js';

const GUIDE = 'docs/guides/operators/helm.md';
const STOP_S_MAX = 90;
const PODS = [0, 1, 2].map((ordinal) => `${NAME}-${ordinal}`);

async function logged({ namespace }: Release, pod: string, text: string): Promise<void> {
  await until(`${pod} logs "${text}"`, WAIT_S, async () =>
    (await namespace.kubectl('logs', pod)).includes(text),
  );
}

/** Stops the writers, and returns the last revision once it is in the backup. */
async function backUp(release: Release): Promise<number> {
  await release.ledger.stop();
  const { header } = await release.client.request(KvService.range, { key: Buffer.from('none') });
  const revision = header?.revision ?? 0;
  await uploaded(release, revision);
  return revision;
}

async function uploaded({ namespace }: Release, revision: number): Promise<void> {
  const revisionOf = async (pod: string): Promise<number> => {
    const url = `/api/v1/namespaces/${namespace.name}/pods/${pod}:2381/proxy/metrics`;
    const metrics = await namespace.kubectl('get', '--raw', url);
    return Number(/^conclave_archive_revision (\S+)/m.exec(metrics)?.[1]);
  };
  await until(`revision ${revision} is in the backup`, WAIT_S, async () =>
    (await Promise.all(PODS.map(revisionOf))).some((one) => one >= revision),
  );
}

async function uninstall({ namespace }: Release, volumes: 'keep' | 'delete'): Promise<void> {
  await namespace.helm('uninstall', NAME, '--wait');
  await until('the members stop', STOP_S_MAX, async () => !(await namespace.pods(MEMBERS)).length);
  if (volumes === 'delete') await namespace.kubectl('delete', 'pvc', '--all');
}

/** With the usual grace period, the members would keep their quorum and repair each other. */
async function loseVolumes({ namespace }: Release, pods: readonly string[]): Promise<void> {
  await namespace.kubectl('delete', '--wait=false', ...pods.map((pod) => `pvc/data-${pod}`));
  await namespace.kubectl('delete', 'pod', '--grace-period=1', ...pods);
}

async function resume(release: Release): Promise<void> {
  await release.connect();
  await release.whole();
}

/** Loses two of three volumes, and continues from the third. */
export async function lostQuorum(release: Release): Promise<string> {
  const { namespace } = release;
  const [survivor = '', ...lost] = PODS;
  await release.ledger.stop();
  // After a linearizable read, the survivor has every acknowledged write.
  await release.conclavectl('get', 'none');
  await loseVolumes(release, lost);
  for (const pod of lost) await logged(release, pod, 'waiting to join the cluster');
  const report = await namespace.kubectl(
    'exec',
    survivor,
    '--',
    'sh',
    '-c',
    'conclavectl doctor || :',
  );
  assert.match(report, new RegExp(`no-quorum[^]*${survivor}: .*newest`));
  const [prepare = '', restart = ''] =
    report.split('choice 2:')[1]?.match(/kubectl exec .*/g) ?? [];
  const time = await seconds(async () => {
    // The operator is interrupted, and repeats the step.
    for (const line of [prepare, prepare, restart]) await runPrinted(release, line);
    await resume(release);
  });
  assert.match(await runPrinted(release, prepare), /nothing to do/);
  await forgetRestarts(release, [survivor]);
  return `three members vote ${time} s after the commands that doctor prints`;
}

function runPrinted({ namespace }: Release, line: string): Promise<string> {
  const words = line.match(/'[^']*'|\S+/g) ?? [];
  return namespace.kubectl(...words.slice(1).map((word) => word.replaceAll("'", '')));
}

export async function advice(release: Release): Promise<string> {
  await followClientAdvice({
    conclavectl: (args) =>
      release.namespace.kubectl('exec', `${NAME}-0`, '--', 'sh', '-c', `conclavectl ${args} || :`),
    shell: (line) => runPrinted(release, line),
  });
  return "doctor's commands resolve its findings";
}

function recover({ namespace }: Release, pod: string, ...args: string[]): Promise<string> {
  return namespace.kubectl('exec', pod, '--', 'conclavectl', 'recover', ...args);
}

function restartContainer({ namespace }: Release, pod: string): Promise<string> {
  return namespace.kubectl('exec', pod, '--', 'sh', '-c', 'kill 1');
}

/** A new pod has no record of the restart, which the caller would report. */
async function forgetRestarts(release: Release, pods: readonly string[]): Promise<void> {
  for (const pod of pods) {
    await release.namespace.kubectl('delete', 'pod', pod);
    await release.whole();
  }
}

/** A running member rejoins without its data, while clients write. */
export async function rejoin(release: Release): Promise<string> {
  const pod = PODS[2] as string;
  const idOf = async () => (await release.members()).find(({ name }) => name === pod)?.ID;
  const before = await idOf();
  assert.match(await recover(release, pod, 'rejoin'), /nothing to do/);
  await recover(release, pod, 'rejoin', '--accept=needless');
  const time = await seconds(async () => {
    await restartContainer(release, pod);
    await until(`${pod} has a new ID`, WAIT_S, async () => (await idOf()) !== before);
    await release.whole();
  });
  await forgetRestarts(release, [pod]);
  return `the member votes again after ${time} s`;
}

/** Runs `work` in a copy of the pod, which has the same volume but its own memory limit. */
async function inCopy(
  { namespace }: Release,
  pod: string,
  work: (copy: string) => Promise<string>,
): Promise<string> {
  const flags = ['--copy-to=recover', '--container=member', '--same-node', '--profile=restricted'];
  await namespace.kubectl('debug', pod, ...flags, '--', 'sleep', '3600');
  await namespace.kubectl('wait', 'pod/recover', '--for=condition=Ready', `--timeout=${WAIT_S}s`);
  return work('recover').finally(() => namespace.kubectl('delete', 'pod/recover', '--now'));
}

/** Restores a backup file over running members. One of them restarts long before the others. */
export async function restoreFile(release: Release): Promise<string> {
  const { namespace } = release;
  const [first = '', ...others] = PODS;
  await release.ledger.stop();
  const file = `${namespace.directory}/today.backup`;
  const [save = ''] = codeBlocks(GUIDE, 'sh', 'Save a backup file');
  for (const line of save.trim().split('\n'))
    await runPrinted(release, line.replace(' today.backup', ` ${file}`));
  await release.conclavectl('put', 'mistake', '1');
  const command = 'conclavectl recover restore - --accept live-quorum,lost-writes < /tmp/copy';
  const prepareIn = async (pod: string): Promise<string> => {
    await namespace.kubectl('cp', file, `${pod}:/tmp/copy`);
    return namespace.kubectl('exec', pod, '--', 'sh', '-c', command);
  };
  // Whether the command fits beside the member depends on the writes of the earlier scenarios.
  const prepare = (pod: string): Promise<string> =>
    prepareIn(pod).catch((error: unknown) => {
      assert.match(messageOf(error), /almost reached its memory limit/);
      console.log(`  ${pod} has too little memory left, so the command runs in a copy`);
      return inCopy(release, pod, prepareIn);
    });
  for (const pod of PODS) await prepare(pod);
  await inCopy(release, first, prepareIn);
  await release.checkNoRestarts();
  const time = await seconds(async () => {
    await restartContainer(release, first);
    await logged(release, first, 'still run on other data');
    for (const pod of others) await restartContainer(release, pod);
    for (const pod of PODS) await logged(release, pod, 'restored from a backup');
    await resume(release);
  });
  assert.equal(await release.conclavectl('get', 'mistake'), '');
  assert.match(await prepare(first), /nothing to do/);
  await forgetRestarts(release, PODS);
  return `three members vote ${time} s after the first restart`;
}

/** All members start on empty volumes, and must wait until a restore is configured. */
export async function missingVolumes(release: Release): Promise<string> {
  const { namespace } = release;
  const revision = await backUp(release);
  await release.apply({ 'backup.restoreFrom': '' });
  await loseVolumes(release, PODS);
  for (const pod of PODS) await logged(release, pod, 'existing cluster');
  assert.ok(!(await namespace.pods(MEMBERS)).some(isReady), 'an empty member is ready');
  const time = await seconds(async () => {
    await release.submit({ 'backup.restoreFrom': release.backupUrl });
    await namespace.kubectl('delete', 'pods', `--selector=${MEMBERS}`);
    await resume(release);
  });
  return `the members wait, and then restore revision ${revision} in ${time} s`;
}

/** Installs the release again from the continuous backup. */
export async function restore(release: Release): Promise<string> {
  const revision = await backUp(release);
  await uninstall(release, 'delete');
  const time = await seconds(() => release.apply({ 'backup.restoreFrom': release.backupUrl }));
  await resume(release);
  return `a new release starts from revision ${revision} in ${time} s`;
}

/**
 * One start without the data restores the backup as a new timeline. The data returns and takes more
 * writes, which the next restore must include. Another data directory stands for the missing volumes.
 */
export async function volumesReturn(release: Release): Promise<string> {
  const startIn = async (directory: string): Promise<void> => {
    await uninstall(release, 'keep');
    await release.apply({
      'members.flags.data-dir': directory,
      'backup.restoreFrom': release.backupUrl,
    });
  };
  const revision = await backUp(release);
  await startIn('/data/empty');
  await uploaded(release, revision);
  await startIn('/data/conclave');
  await resume(release);
  await release.ledger.more(500, WAIT_S);
  await until('doctor reports the newer timeline', WAIT_S, async () =>
    (await release.conclavectl('doctor').catch(messageOf)).includes('backup-forked'),
  );
  return restore(release);
}

/** Installs the release again on its volumes. Values that cannot resume the cluster are refused. */
export async function keptVolumes(release: Release): Promise<string> {
  await release.ledger.stop();
  await uninstall(release, 'keep');
  const refuses = (set: string, message: RegExp) =>
    assert.rejects(release.submit({}, undefined, ['--no-hooks', `--set=${set}`]), message);
  await refuses('members.replicas=1', /needs members.replicas=3/);
  if (release.usesTls) await refuses('tls.enabled=false', /needs tls.enabled=true/);
  if (release.isSecure) await refuses('auth.existingSecret=other', /Secret root-password/);
  const time = await seconds(() => release.apply({}));
  await resume(release);
  return `the cluster resumes after ${time} s`;
}

/** Installs an empty release under the same name. With a backup, that requires another URL. */
export async function reinstall(release: Release): Promise<string> {
  const { namespace, ledger, backupUrl } = release;
  await ledger.stop();
  await uninstall(release, 'delete');
  const time = await seconds(async () => {
    await release.submit({ 'backup.restoreFrom': '' });
    if (backupUrl !== '') {
      for (const pod of PODS) await logged(release, pod, 'holds the backup of an existing cluster');
      release.backupPath += '-new';
      await release.submit({});
      await namespace.kubectl('delete', 'pods', `--selector=${MEMBERS}`);
    }
    await release.apply({});
  });
  assert.equal(await release.conclavectl('get', '--prefix', 'deploy/', '--limit=1'), '');
  ledger.forgetAfter(0);
  await resume(release);
  return `an empty release is ready after ${time} s`;
}
