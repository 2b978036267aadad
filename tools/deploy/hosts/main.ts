/**
 * `npm run deploy:test -- --hosts`: follows the three-host guide on separate Docker engines while an application
 * writes. It needs root and `dockerd`, and runs in a private network namespace. The engine at DOCKER_HOST only
 * provides the images.
 */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { type Options, defineCommand, messageOf, selection } from '../../command.js';
import { ROOT, readText } from '../../workspace/files.js';
import { docker, seconds } from '../engine.js';
import { createNetwork } from './host.js';
import { Site } from './site.js';
import { STEPS, UPGRADE_IMAGE } from './steps.js';

const IMAGE = 'conclave-hosts:first';
const FLAGS = {
  hosts: [false, 'Selects this test'],
  until: ['', `The last step to run: ${Object.keys(STEPS).join(', ')}`],
  image: ['', 'Test this image instead of building one'],
  upgradeImage: ['', 'The image after the upgrade; defaults to the same image'],
  keep: [false, 'After a failure, leave the hosts running until Ctrl-C'],
} as const;

async function saveImages(
  file: string,
  { image, upgradeImage }: Options<typeof FLAGS>,
): Promise<void> {
  await (image ? docker('tag', image, IMAGE) : docker('build', '--quiet', '--tag', IMAGE, ROOT));
  await docker('tag', upgradeImage || IMAGE, UPGRADE_IMAGE);
  const others = ['deploy/three-hosts', 'examples/compose-service'].map(
    (folder) => /image: ((nats|node):.+)/.exec(readText(ROOT, `${folder}/compose.yml`))?.[1] ?? '',
  );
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

async function testHosts(flags: Options<typeof FLAGS>): Promise<void> {
  const [last = ''] = selection('until', flags.until, Object.keys(STEPS)).slice(-1);
  if (process.env['HOSTS_NAMESPACE'] === undefined) {
    const self = [
      process.execPath,
      'tools/run.cjs',
      'tools/deploy/main.ts',
      ...process.argv.slice(2),
    ];
    const env = { ...process.env, HOSTS_NAMESPACE: '1' };
    process.exitCode =
      spawnSync('unshare', ['--net', ...self], { cwd: ROOT, env, stdio: 'inherit' }).status ?? 1;
    return;
  }
  const site = new Site(IMAGE);
  const interrupted = once(process, 'SIGINT');
  console.log(`in ${site.folder}`);
  try {
    await createNetwork();
    await saveImages(site.images, flags);
    for (const [name, step] of Object.entries(STEPS)) {
      console.log(`* ${name}`);
      const stopped = interrupted.then(() => Promise.reject(new Error('interrupted')));
      const done = step(site).then(() => site.checkWhole());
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
    await docker('image', 'rm', '-f', IMAGE, UPGRADE_IMAGE);
    fs.rmSync(site.folder, { recursive: true });
  }
}

export const hostsTest = defineCommand(
  'Follow the three-host guide on separate engines',
  FLAGS,
  testHosts,
);
