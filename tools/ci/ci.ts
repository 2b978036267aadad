/** `.ci/run`: installs the prerequisites, runs the selected parts, and prints the summary. */
import { NEWEST_NATS } from '../../apps/e2e/src/testing/feed/nats-releases.js';
import { UsageError, messageOf } from '../command.js';
import { ROOT } from '../workspace/files.js';
import { installCheckers } from './checkers.js';
import { installEtcd } from './etcd.js';
import { GateRecord } from './gate-record.js';
import { GATE_PARTS } from './gate.js';
import { installNats } from './nats.js';
import { Pipeline, inPairs } from './pipeline.js';
import { installCondaPackages, installDebianPackages } from './prerequisites.js';
import { installClientTools } from './python-client.js';
import { installSchemathesis } from './schemathesis.js';
import { chooseSeed } from './seeds.js';
import { type Selection, groupParts, selectParts, usage } from './selection.js';

function installPrograms(pipeline: Pipeline, { needsAllPrograms }: Selection): void {
  pipeline.once('install Debian packages', installDebianPackages);
  pipeline.once('install conda-forge packages', installCondaPackages);
  if (needsAllPrograms) pipeline.once('install Schemathesis', installSchemathesis);
  pipeline.once('install the tools for the clients', installClientTools);
  pipeline.once('build etcd', () => installEtcd(needsAllPrograms));
  pipeline.once('build NATS', () => installNats(NEWEST_NATS));
  pipeline.once('build the checkers', installCheckers);
}

async function main(selection: Selection, gate: GateRecord | null): Promise<void> {
  const { omitted, isSearch } = selection;
  const parts = selection.parts.filter(({ name }) => gate?.hasPassed(name) !== true);
  chooseSeed(isSearch, process.env);
  Object.assign(process.env, { CI: 'true', REQUIRE_PREREQUISITES: '1', SLOW: 'ci' });

  // A cached result would not show that this run passed.
  const pipeline = new Pipeline(ROOT, ['--skip-nx-cache']);
  if (parts.some((part) => part.needsTestPrograms !== false)) installPrograms(pipeline, selection);
  for (const group of groupParts(parts)) {
    await inPairs(group, async (part) => {
      const result = await pipeline.part(part.name, () => part.run(pipeline));
      gate?.add({ part: part.name, ...result });
    });
  }
  if (omitted.length > 0) pipeline.skip('other parts', omitted);
  const { summary, exitCode } = pipeline.finish();
  console.log(summary);
  if (gate !== null) console.log(`\n${gate.format(GATE_PARTS.map(({ name }) => name))}`);
  process.exitCode = exitCode;
}

try {
  const selection = selectParts(process.argv.slice(2));
  if (selection === null) console.log(usage());
  else void main(selection, selection.isGate ? new GateRecord(ROOT) : null);
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  console.error(`${messageOf(error)}; run .ci/run --help for a list of parts`);
  process.exitCode = 2;
}
