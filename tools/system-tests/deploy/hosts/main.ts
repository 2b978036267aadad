/**
 * `npm run deploy:test -- --hosts`: follows the three-host guide on separate Docker engines while an
 * application writes. It begins with the previous release, and the operator, who is not root, makes a
 * slip after each step. It needs root and `dockerd`, and runs in a private network namespace. The engine
 * at DOCKER_HOST only provides the images.
 */
import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { Random } from '@conclave/base';
import { PREVIOUS_RELEASE } from '../../../../apps/e2e/src/testing/process.js';
import { type Options, defineCommand, messageOf, selection } from '../../../command.js';
import { ROOT, readText } from '../../../workspace/files.js';
import { docker, run, seconds } from '../engine.js';
import { createNetwork } from './host.js';
import { Site } from './site.js';
import { SLIPS } from './slips.js';
import { FIRST_IMAGE as IMAGE, STEPS, UPGRADE_IMAGE } from './steps.js';

const FLAGS = {
  hosts: [false, 'Selects this test'],
  until: ['', `The last step to run: ${Object.keys(STEPS).join(', ')}`],
  only: ['', 'Comma-separated steps to run; some need earlier ones'],
  seed: [0, 'Selects the slips and their hosts; 0 picks a seed'],
  from: [PREVIOUS_RELEASE as string, 'The commit of the previous release'],
  image: ['', 'The image of the previous release, instead of building it'],
  upgradeImage: ['', 'The image of this release, instead of building it'],
  keep: [false, 'After a failure, leave the hosts running until Ctrl-C'],
} as const;

async function saveImages(
  file: string,
  { from, image, upgradeImage, only }: Options<typeof FLAGS>,
): Promise<void> {
  const build = ['-c', 'git archive "$0" | docker build --quiet --tag "$1" -', from, IMAGE];
  await (image ? docker('tag', image, IMAGE) : run('sh', build, { cwd: ROOT }));
  await (upgradeImage
    ? docker('tag', upgradeImage, UPGRADE_IMAGE)
    : docker('build', '--quiet', '--tag', UPGRADE_IMAGE, ROOT));
  const monitors = selection('only', only, Object.keys(STEPS)).includes('monitor');
  const listed = ['deploy/three-hosts', 'examples/compose-service'].flatMap(
    (folder) =>
      readText(ROOT, `${folder}/compose.yml`).match(/(?<=image: )(nats:|node:|prom\/).+/g) ?? [],
  );
  const others = listed.filter((one) => monitors || !one.startsWith('prom/'));
  for (const other of others)
    await docker('image', 'inspect', other).catch(() => docker('pull', other));
  await docker('save', '--output', file, IMAGE, UPGRADE_IMAGE, ...others);
}

async function saveLogs(site: Site): Promise<string> {
  const file = path.join(os.tmpdir(), `${path.basename(site.folder)}.log`);
  for (const host of site.all) {
    const logs = await host.shell('docker compose logs --no-color').catch(messageOf);
    fs.appendFileSync(file, `===== ${host.address}\n${logs}\n`);
  }
  return file;
}

/** `unused` has the slips that have not been made since all were. */
async function runStep(site: Site, name: string, unused: Set<string>): Promise<void> {
  await STEPS[name]?.(site);
  await site.checkWhole();
  if (site.image === IMAGE) return;
  if (unused.size === 0) for (const one of Object.keys(SLIPS)) unused.add(one);
  const [slip, host] = [site.pick([...unused]), site.pick(site.hosts)];
  unused.delete(slip);
  console.log(`  at ${host.address}, the operator ${slip}`);
  await SLIPS[slip]?.(site, host);
  await site.checkWhole();
  await site.checkNoFinding(host);
}

async function testHosts(flags: Options<typeof FLAGS>): Promise<void> {
  const [last = ''] = selection('until', flags.until, Object.keys(STEPS)).slice(-1);
  if (process.env['HOSTS_NAMESPACE'] === undefined) {
    const self = [
      process.execPath,
      'tools/run.cjs',
      'tools/system-tests/deploy/main.ts',
      ...process.argv.slice(2),
    ];
    const env = { ...process.env, HOSTS_NAMESPACE: '1' };
    process.exitCode =
      spawnSync('unshare', ['--net', ...self], { cwd: ROOT, env, stdio: 'inherit' }).status ?? 1;
    return;
  }
  const seed = flags.seed || randomInt(1, 2 ** 31);
  const site = new Site(IMAGE, new Random(seed));
  const unusedSlips = new Set<string>();
  const interrupted = once(process, 'SIGINT');
  console.log(`seed ${seed}, in ${site.folder}`);
  try {
    await createNetwork();
    await saveImages(site.images, flags);
    for (const name of selection('only', flags.only, Object.keys(STEPS))) {
      console.log(`* ${name}`);
      const stopped = interrupted.then(() => Promise.reject(new Error('interrupted')));
      const done = runStep(site, name, unusedSlips);
      const time = await seconds(() => Promise.race([done, stopped]));
      console.log(`  ${time} s`);
      if (name === last) break;
    }
  } catch (error) {
    process.exitCode = 1;
    console.error(`FAILED: ${messageOf(error)}\nlogs of all containers: ${await saveLogs(site)}`);
    await site.ledger.stop();
    if (flags.keep) await interrupted;
  } finally {
    await site.ledger.stop();
    await Promise.all(site.all.map((host) => host.destroy()));
    for (const cleanup of site.cleanups) await cleanup();
    await docker('image', 'rm', '-f', IMAGE, UPGRADE_IMAGE);
    fs.rmSync(site.folder, { recursive: true });
  }
}

export const hostsTest = defineCommand(
  'Follow the three-host guide on separate engines',
  FLAGS,
  testHosts,
);
