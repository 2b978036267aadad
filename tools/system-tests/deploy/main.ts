/**
 * `npm run deploy:test`: tests the life cycle of a deployment with the containers of docker-compose.yml,
 * under continuous writes. No step may lose an acknowledged write.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { freePorts } from '@conclave/testkit/ports';
import { reportSkipped } from '../../ci/skipped.js';
import { type Options, defineCommand, exitAfter, messageOf, selection } from '../../command.js';
import { CLUSTER_SCENARIOS, Deployment, PORT_VARIABLES } from './deployment.js';
import { DISASTER_SCENARIOS } from './disasters.js';
import { docker, seconds } from './engine.js';
import { guideTest } from './guide/main.js';
import { helmTest } from './helm/main.js';
import { hostsTest } from './hosts/main.js';
import { IMAGE_SCENARIOS } from './image.js';
import { OBSERVERS, TELEMETRY_VARIABLES, startObservers } from './observe.js';

const UNDER_WRITES = { ...CLUSTER_SCENARIOS, ...DISASTER_SCENARIOS };
const SCENARIOS = Object.keys({ ...IMAGE_SCENARIOS, ...UNDER_WRITES });
const FLAGS = {
  only: ['', `Scenarios to run: ${SCENARIOS.join(', ')}`],
  image: ['', 'Test this image instead of building one'],
  upgradeImage: ['', 'The image after the upgrade; defaults to the same image'],
  secure: [false, 'Use deploy/secure.yml, which enables mutual TLS'],
  observe: [false, 'Test the observe profile instead'],
  guide: [false, 'Follow the guide on one stack instead; see --guide --help'],
  hosts: [false, 'Follow the three-host guide instead; see --hosts --help'],
  helm: [false, 'Test the Helm chart instead; see --helm --help'],
  keep: [false, 'Leave the containers running at the end'],
} as const;

const results: string[] = [];

async function step(title: string, body: () => Promise<string | void>): Promise<void> {
  console.log(`* ${title}`);
  let note: string | void = undefined;
  const time = await seconds(async () => (note = await body()));
  results.push(`${title.padEnd(24)} ${[`${time} s`, note ?? []].flat().join(', ')}`);
}

async function testScenarios(
  deployment: Deployment,
  selected: readonly string[],
  isPrevious: boolean,
): Promise<void> {
  const { ledger } = deployment;
  for (const [id, scenario] of Object.entries(IMAGE_SCENARIOS)) {
    if (selected.includes(id)) await step(id, () => scenario(deployment));
  }
  if (!selected.some((id) => id in UNDER_WRITES)) return;
  await step('up', () => deployment.start());
  await step('bootstrap by discovery', () => deployment.checkBootstrap(isPrevious));
  await step('etcdctl', () => deployment.checkEtcdctl());
  for (const [id, scenario] of Object.entries(UNDER_WRITES)) {
    if (!selected.includes(id)) continue;
    await step(id, async () => {
      const failures = ledger.failures;
      ledger.mark();
      const note = await scenario(deployment);
      const writes = `${ledger.failures - failures} failed writes, longest pause ${ledger.longestGapMs} ms`;
      await ledger.check();
      return note ? `${note}, ${writes}` : writes;
    });
  }
}

async function testObservers(deployment: Deployment): Promise<void> {
  const { project, ledger } = deployment;
  Object.assign(project.env, TELEMETRY_VARIABLES);
  await step('up', () => deployment.start());
  const started = await startObservers(project);
  for (const [service, check] of Object.entries(OBSERVERS)) {
    await step(service, async () =>
      started.includes(service)
        ? check(project, started)
        : reportSkipped(service, `run docker compose pull ${service}`),
    );
  }
  await ledger.stop();
  await step('no write is lost', () => ledger.check());
}

const composeTest = defineCommand('Test the image and docker-compose.yml', FLAGS, testCompose);

async function testCompose(flags: Options<typeof FLAGS>) {
  const { only, image, upgradeImage, secure, observe, keep } = flags;
  const selected = selection('only', only, SCENARIOS);
  const engine = await docker('version', '--format', '{{.Server.Version}}');
  console.log(`engine ${engine}, compose ${await docker('compose', 'version', '--short')}`);
  const deployment = new Deployment(secure, await freePorts(PORT_VARIABLES.length));
  const { project } = deployment;
  try {
    await step('build', async () => {
      await (image ? docker('tag', image, deployment.image) : project.compose('build', '--quiet'));
      await docker('tag', upgradeImage || deployment.image, deployment.upgradeImage);
    });
    await (observe
      ? testObservers(deployment)
      : testScenarios(deployment, selected, upgradeImage !== ''));
  } catch (error) {
    process.exitCode = 1;
    const logs = path.join(deployment.folder, 'logs.txt');
    console.error(`FAILED: ${messageOf(error)}\nlogs of all containers: ${logs}`);
    fs.writeFileSync(logs, await project.compose('logs', '--no-color'));
  } finally {
    await deployment.ledger.stop();
    if (!keep) {
      await project.destroy();
      await docker('image', 'rm', '-f', deployment.image, deployment.upgradeImage).catch(() => '');
    }
  }
  console.log(`\n${results.join('\n')}`);
}

const args = process.argv.slice(2);
const OTHER_TESTS = { '--helm': helmTest, '--guide': guideTest, '--hosts': hostsTest };
const other = Object.entries(OTHER_TESTS).find(([flag]) => args.includes(flag))?.[1];
exitAfter((other ?? composeTest).run('npm run deploy:test --', args));
