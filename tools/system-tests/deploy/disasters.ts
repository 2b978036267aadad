/**
 * The Compose scenarios in which volumes disappear and return. Each follows the steps in
 * docs/guides/operators/emergencies.md.
 */
import * as assert from 'node:assert/strict';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { messageOf } from '../../command.js';
import { BACKUP_URL, type Deployment, type Scenarios } from './deployment.js';
import { NODES, type Project, docker, until } from './engine.js';

/** `start-over` comes last, because it abandons the backup. */
export const DISASTER_SCENARIOS: Scenarios = {
  'missing-volumes': missingVolumes,
  'volumes-return': volumesReturn,
  'old-volume': oldVolume,
  'start-over': startOver,
};

/** Returns the match once the service's log has one. */
function logged(project: Project, service: string, pattern: RegExp): Promise<RegExpExecArray> {
  return until(
    `${service} logs ${pattern}`,
    90,
    async () => pattern.exec(await project.compose('logs', service)) ?? false,
  );
}

/** Runs a shell script on a stopped member's volume. `/spare` is a directory of this machine. */
async function onVolume({ project, folder }: Deployment, node: string, script: string) {
  const spare = path.join(folder, 'spare');
  fs.mkdirSync(spare, { recursive: true });
  fs.chmodSync(spare, 0o777);
  const container = ['run', '--rm', '--no-deps', '-v', `${spare}:/spare`];
  await project.compose(...container, node, 'sh', '-ec', script);
}

function saveVolume(deployment: Deployment, node: string): Promise<void> {
  return onVolume(deployment, node, `tar -cf /spare/${node}.tar -C /data member`);
}

function returnVolume(deployment: Deployment, node: string): Promise<void> {
  return onVolume(deployment, node, `rm -rf /data/*; tar -xf /spare/${node}.tar -C /data`);
}

/** Stops the cluster and deletes the members' volumes. The discovery service keeps its data. */
async function deleteVolumes(project: Project): Promise<void> {
  await project.compose('down');
  await docker('volume', 'rm', ...NODES.map((node) => `${project.name}_${node}-data`));
}

/** Starts the members, and checks that each one logs `reason` and serves no client. Then stops them. */
async function startWaiting(project: Project, reason: RegExp): Promise<void> {
  await project.compose('up', '-d');
  for (const node of NODES) await logged(project, node, reason);
  await assert.rejects(project.conclavectl('node1', 'get', 'none', '--command-timeout=3s'));
  // `up --wait` would fail at once if a gateway had become unhealthy.
  await project.compose('stop');
}

async function missingVolumes(deployment: Deployment): Promise<void> {
  const { project } = deployment;
  await deployment.backUp();
  await deleteVolumes(project);
  project.env['CONCLAVE_RESTORE_FROM'] = '';
  await startWaiting(project, /existing cluster/);
  project.env['CONCLAVE_RESTORE_FROM'] = BACKUP_URL;
  await deployment.start();
}

/**
 * One start without the volumes restores the backup as a new timeline. The volumes return and take more
 * writes. Both timelines then have writes, so the next restore must wait for a choice.
 */
async function volumesReturn(deployment: Deployment): Promise<string> {
  const { project } = deployment;
  await deployment.backUp();
  await project.compose('stop');
  for (const node of NODES) await saveVolume(deployment, node);
  await deleteVolumes(project);
  project.env['CONCLAVE_RESTORE_FROM'] = BACKUP_URL;
  await project.up();
  await project.conclavectl('node1', 'put', 'other-timeline', 'a');
  await deployment.uploaded();

  await project.compose('down');
  for (const node of NODES) await returnVolume(deployment, node);
  await deployment.start();
  await until('doctor reports the newer timeline', 90, async () =>
    (await project.conclavectl('node1', 'doctor').catch(messageOf)).includes('backup-forked'),
  );
  await deployment.backUp();

  await deleteVolumes(project);
  await startWaiting(project, /no timeline holds all changes/);
  const [, newest] = await logged(project, 'node1', /--restore-timeline \S+-of-(\d+)/);
  const choice = `${Number(newest) - 1}-of-${newest}`;
  project.env['CONCLAVE_RESTORE_TIMELINE'] = choice;
  await deployment.start();
  return `chose timeline ${choice}`;
}

/** One member of a restored cluster starts on its volume from before the restore. */
async function oldVolume(deployment: Deployment): Promise<void> {
  const { project, ledger } = deployment;
  await deployment.backUp();
  await project.compose('stop');
  await saveVolume(deployment, 'node3');
  await deleteVolumes(project);
  project.env['CONCLAVE_RESTORE_FROM'] = BACKUP_URL;
  await deployment.start();
  const { id } = (await project.members('node1')).find(({ name }) => name === 'node3')!;

  await project.compose('stop', 'node3');
  await returnVolume(deployment, 'node3');
  await project.compose('start', 'node3');
  await until('doctor reports the fork', 90, async () => {
    const report = await project.conclavectl('node1', 'doctor').catch(messageOf);
    assert.match(report, /\bforked\b/);
  });
  await ledger.more(500);
  for (const node of ['node1', 'node2']) {
    assert.equal(await project.inspect(node, '{{.RestartCount}}'), '0', `${node} has exited`);
  }

  await project.compose('stop', 'node3');
  await onVolume(deployment, 'node3', 'mv /data/member /data/member.old');
  await project.up();
  await until('node3 votes again', 90, () => project.checkReplaced('node1', id));
}

/** `down -v` and `up` give an empty cluster, unless a backup outside the volumes has survived. */
async function startOver(deployment: Deployment): Promise<void> {
  const { project, ledger } = deployment;
  await deployment.backUp();
  await project.compose('down', '-v');
  Object.assign(project.env, { CONCLAVE_RESTORE_FROM: '', CONCLAVE_RESTORE_TIMELINE: '' });
  await startWaiting(project, /holds the backup of an existing cluster/);
  // The first start moves the backup to a named volume, and the second follows its deletion.
  project.env['CONCLAVE_BACKUP_VOLUME'] = '';
  for (const isLast of [false, true]) {
    await project.up();
    assert.equal(await project.conclavectl('node1', 'get', '--prefix', 'deploy/', '--limit=1'), '');
    ledger.forgetAfter(0);
    await deployment.start();
    if (isLast) return;
    await deployment.backUp();
    await project.compose('down', '-v');
  }
}
