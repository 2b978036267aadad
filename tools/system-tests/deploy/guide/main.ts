/**
 * `npm run deploy:test -- --guide`: keeps one Compose stack from the previous release through the upgrade
 * and every section of the guide, and then through the sections again in a random order, with interruptions.
 * An application writes throughout.
 */
import * as assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { type IncomingMessage, get } from 'node:http';
import * as path from 'node:path';
import { Random } from '@conclave/base';
import { freePorts } from '@conclave/testkit/ports';
import { PREVIOUS_RELEASE, httpGet } from '../../../../apps/e2e/src/testing/process.js';
import {
  followAdvice,
  followClientAdvice,
} from '../../../../apps/e2e/src/testing/recovery/follow-advice.js';
import { type Options, defineCommand, messageOf, selection } from '../../../command.js';
import { ROOT } from '../../../workspace/files.js';
import { testComposeWithdrawal } from '../compose-withdrawal.js';
import { NODES, docker, run, seconds, until } from '../engine.js';
import { SECTIONS, type Section, checkWhole, natsToken } from './sections.js';
import { DEFAULT_PORTS, Stack } from './stack.js';

const INTERRUPT_MS_MAX = 30_000;
const REFUSED_SETTINGS = [
  ['CONCLAVE_QUOTA_BACKEND_BYTES', '4GB', /"4GB"[^]*node1 would not start/],
  ['PUBLISH_ADDRESS', '0.0.0.0', /PUBLISH_WITHOUT_AUTH=true[^]*gateway1 would not start/],
] as const;
const FLAGS = {
  guide: [false, 'Selects this test'],
  seed: [0, 'Selects the order and the interruptions of the second pass; 0 picks a seed'],
  once: [false, 'Only follow the guide: omit the withdrawal scenario and the second pass'],
  only: ['', 'Comma-separated headings of the sections to follow'],
  from: [PREVIOUS_RELEASE as string, 'The commit of the previous release'],
  image: ['', 'The image of the previous release, instead of building it'],
  upgradeImage: ['', 'The image of this release, instead of building it'],
  keep: [false, 'Leave the containers running at the end'],
} as const;

type Flags = Options<typeof FLAGS>;

async function imageOf(given: string, directory: string, tag: string): Promise<string> {
  await (given ? docker('tag', given, tag) : docker('build', '--quiet', '--tag', tag, directory));
  return tag;
}

async function startPreviousRelease(stack: Stack, { image, from }: Flags): Promise<void> {
  const { directory, project, ledger } = stack;
  const extract = 'git archive "$1" | tar -x -C "$0"';
  await run('sh', ['-c', extract, directory, from], { cwd: ROOT });
  stack.set('CONCLAVE_IMAGE', await imageOf(image, directory, `${project.name}:previous`));
  await project.up();
  ledger.start(null);
  await ledger.more(100);
  await stack.checkFeed('change-me');
}

/** Services reach a gateway by each of its names, and a web page's own name is rejected. */
async function checkHostNames(stack: Stack): Promise<void> {
  const status = async (host: string) => {
    const url = `http://${stack.address('GATEWAY1_PORT')}/api/keys/probe`;
    const [response] = await once(get(url, { agent: false, headers: { host } }), 'response');
    return (response as IncomingMessage).resume().statusCode;
  };
  for (const host of ['conclave', 'gateway1', `${stack.project.name}-gateway1-1`])
    assert.equal(await status(`${host}:2379`), 200, host);
  assert.equal(await status('page.example:2379'), 421);
}

/** The stack keeps its compaction and its discovery token. No server restarts until all would start. */
async function upgrade(stack: Stack, { upgradeImage }: Flags): Promise<void> {
  const { directory, project } = stack;
  for (const file of ['docker-compose.yml', 'deploy']) {
    await run('cp', ['-R', path.join(ROOT, file), directory]);
  }
  stack.set('CONCLAVE_IMAGE', await imageOf(upgradeImage, ROOT, `${project.name}:current`));
  stack.set('CONCLAVE_NAME', 'ignored');
  const refuses = async (message: RegExp): Promise<void> => {
    const servers = () =>
      project.compose('ps', '--quiet', ...NODES, 'gateway1', 'gateway2', 'discovery');
    const before = await servers();
    await assert.rejects(stack.shell('sh deploy/rolling-update.sh'), message);
    assert.equal(await servers(), before, 'a server was replaced');
  };
  await refuses(/change-me.*stack.sh secure-feed/);
  await stack.checkFeed('change-me');
  assert.match(await stack.conclavectl('doctor'), /default-feed-token/);
  await stack.shell('sh deploy/stack.sh secure-feed');
  await assert.rejects(stack.lastChange('change-me', 'probe'), /Authorization Violation/i);
  for (const [name, value, message] of REFUSED_SETTINGS) {
    stack.set(name, value);
    await refuses(message);
    stack.set(name, '');
  }
  const output = await stack.shell('sh deploy/rolling-update.sh');
  assert.match(output, /CONCLAVE_NAME in .env has no effect/);
  const token = await httpGet(
    `http://${stack.address('DISCOVERY_PORT')}/v1/clusters/conclave-compose`,
  );
  assert.equal(token.status, 200);
  await checkHostNames(stack);
  const report = await stack.conclavectl('doctor');
  assert.doesNotMatch(report, /default-feed-token/);
  assert.doesNotMatch(output, /never compacted/);
  assert.doesNotMatch(report, /no-compaction/);
}

async function followDoctor(stack: Stack): Promise<void> {
  await followClientAdvice(stack);
  await stack.shell('docker compose stop node2');
  await followAdvice(stack, 'member-down');
}

function withdrawAccess(stack: Stack): Promise<void> {
  const useImage = (tag: string): Promise<string> => {
    stack.set('CONCLAVE_IMAGE', `${stack.project.name}:${tag}`);
    return stack.shell('sh deploy/rolling-update.sh');
  };
  return testComposeWithdrawal({
    directory: stack.directory,
    shell: (script) => stack.shell(script),
    servers: () => [stack.address('GATEWAY1_PORT'), stack.address('GATEWAY2_PORT')],
    revocation: 'sh deploy/stack.sh revoke app',
    disturbances: {
      'a restart': () => stack.shell('docker compose down && docker compose up -d --wait'),
      'a new member': () => stack.follow('Replace a failed member'),
      'a downgrade': () => useImage('previous'),
      'an upgrade': () => useImage('current'),
    },
  });
}

async function step(stack: Stack, heading: string, section: Section): Promise<void> {
  const { ledger } = stack;
  const { failures } = ledger;
  const interruption = stack.interruptMs === null ? '' : `, interrupted at ${stack.interruptMs} ms`;
  console.log(`* ${heading}${interruption}`);
  ledger.mark();
  const time = await seconds(() => section.run(stack, heading));
  await checkWhole(stack);
  await ledger.more(100);
  const failed = ledger.failures - failures;
  console.log(`  ${time} s, ${failed} failed writes, longest pause ${ledger.longestGapMs} ms`);
  assert.ok(failed === 0 || section.isOutage, `a write failed: ${ledger.lastFailure}`);
  // A connection can still be recovering. A lost write fails every attempt.
  await until('all acknowledged writes are readable', 30, () => ledger.check());
  await stack.checkFeed(await natsToken(stack));
}

async function testGuide(flags: Flags): Promise<void> {
  const headings = selection('only', flags.only, Object.keys(SECTIONS));
  const seed = flags.seed || randomInt(1, 2 ** 31);
  const random = new Random(seed);
  const stack = new Stack(await freePorts(Object.keys(DEFAULT_PORTS).length));
  const { project, directory } = stack;
  console.log(`seed ${seed}, in ${directory}`);
  try {
    await startPreviousRelease(stack, flags);
    await step(stack, 'Upgrade', { run: () => upgrade(stack, flags) });
    await step(stack, "Follow doctor's advice", { run: followDoctor });
    for (const heading of headings) await step(stack, heading, SECTIONS[heading] as Section);
    if (stack.isSecure && !flags.once)
      await step(stack, 'Withdraw access', {
        run: () => withdrawAccess(stack),
        isOutage: true,
      });
    for (const left = flags.once ? [] : [...headings]; left.length > 0;) {
      const [heading = ''] = left.splice(random.uint32() % left.length, 1);
      stack.interruptMs = random.uint32() % INTERRUPT_MS_MAX;
      await step(stack, heading, SECTIONS[heading] as Section);
    }
  } catch (error) {
    process.exitCode = 1;
    const logs = path.join(directory, 'logs.txt');
    console.error(`FAILED with seed ${seed}: ${messageOf(error)}\nlogs of all containers: ${logs}`);
    fs.writeFileSync(logs, await project.compose('logs', '--no-color'));
  } finally {
    await stack.ledger.stop();
    if (!flags.keep) {
      await project.destroy();
      await docker('volume', 'rm', '-f', stack.credentialsVolume);
      await docker('image', 'rm', '-f', `${project.name}:previous`, `${project.name}:current`);
      if (!process.exitCode) fs.rmSync(directory, { recursive: true });
    }
  }
}

export const guideTest = defineCommand(
  `Follow the Compose guide on one stack.\nSections: ${Object.keys(SECTIONS).join(', ')}`,
  FLAGS,
  testGuide,
);
