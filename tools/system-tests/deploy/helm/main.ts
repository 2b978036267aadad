/** `npm run deploy:test -- --helm`: tests the Helm chart on a real cluster. `--help` lists the options. */
import * as assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { reportSkipped } from '../../../ci/skipped.js';
import { defineCommand, messageOf } from '../../../command.js';
import { seconds, until } from '../engine.js';
import { Namespace } from './namespace.js';
import { FLAGS, type HelmOptions, checkOptions } from './options.js';
import { NAME, Release, WAIT_S } from './release.js';
import { SCENARIOS, type Scenario } from './scenarios.js';

/** The others need values that the profile `default` does not state. */
const DEFAULT_SCENARIOS = ['rollback', 'wipe', 'scale', 'refused-upgrade', 'upgrade'];

const results: string[] = [];

function report(profile: string, step: string, text: string): void {
  results.push(`${profile.padEnd(7)} ${step.padEnd(20)} ${text}`);
  console.log(`  ${text}`);
}

async function install(release: Release): Promise<string> {
  const time = await seconds(() => release.install());
  await release.connect();
  await release.whole();
  await release.ledger.more(100, WAIT_S);
  if (release.isSecure) {
    // This command logs in with the password from the Secret.
    assert.match(await release.conclavectl('auth', 'status'), /Authentication Status: true/);
    assert.match(await release.conclavectl('user', 'list'), /^app$/m);
    assert.match(await release.conclavectl('get', 'price'), /^\$\(5\)$/m);
  }
  if (release.profile === 'default' && release.usesTls) {
    const notes = await release.namespace.helm('get', 'notes', NAME);
    const write = /kubectl -n \S+ (exec .* put .*)/.exec(notes)?.[1] ?? '';
    assert.equal(await release.namespace.kubectl(...write.split(' ')), 'OK');
    assert.match(await release.conclavectl('auth', 'status'), /Authentication Status: true/);
  }
  await release.checkNoRestarts();
  return `ready after ${time} s`;
}

async function runScenario(release: Release, name: string): Promise<string> {
  const scenario = SCENARIOS[name] as Scenario;
  const reason = scenario.skips?.(release);
  if (reason) return reportSkipped(name, reason);
  const { ledger } = release;
  const failuresBefore = ledger.failures;
  ledger.mark();
  const text = await scenario.run(release);
  await ledger.more(100, WAIT_S);
  const failures = ledger.failures - failuresBefore;
  const pause = (ledger.longestGapMs / 1000).toFixed(1);
  const writes = `${failures} failed writes, longest pause ${pause} s`;
  assert.ok(failures === 0 || !scenario.failsNoWrite, `${writes}: ${ledger.lastFailure}`);
  // A connection can still be recovering. A lost write fails every attempt.
  await until('all acknowledged writes are readable', 30, () => ledger.check());
  await release.checkNoRestarts();
  return `${text}; ${writes}`;
}

async function runProfile(profile: string, options: HelmOptions): Promise<void> {
  const name = `conclave-test-${randomBytes(4).toString('hex')}`;
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), `${name}-`));
  const namespace = new Namespace(name, directory, options);
  const release = new Release(namespace, profile, options);
  await namespace.create();
  let step = 'install';
  try {
    console.log(`* ${profile}: install in namespace ${name}`);
    report(profile, step, await install(release));
    const applies = (one: string) => profile !== 'default' || DEFAULT_SCENARIOS.includes(one);
    for (step of options.scenarios.filter(applies)) {
      console.log(`* ${profile}: ${step}`);
      report(profile, step, await runScenario(release, step));
    }
    fs.rmSync(directory, { recursive: true });
  } catch (error) {
    process.exitCode = 1;
    report(profile, step, `FAILED: ${messageOf(error)} (logs: ${directory})`);
    await namespace.saveLogs();
  } finally {
    // Closing the relay first ends any write that is still waiting.
    release.relay?.close();
    await release.disconnect();
    if (!options.keep) await namespace.delete();
  }
}

export const helmTest = defineCommand(
  'Install deploy/helm in a new namespace of a cluster, and test it under continuous writes.\n' +
    `Scenarios: ${Object.keys(SCENARIOS).join(', ')}`,
  FLAGS,
  async (flags) => {
    const options = checkOptions(flags, Object.keys(SCENARIOS));
    for (const profile of options.profiles) await runProfile(profile, options);
    console.log(`\n${results.join('\n')}`);
  },
);
