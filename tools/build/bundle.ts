/**
 * Bundles each app that has a src/main.ts into dist/NAME.program.js, next to its launcher dist/NAME.js.
 * `--app NAME` builds one folder of apps alone, with the bundles that it loads on demand.
 * Each of these options instead builds one variant of the member, for tests, unless it is up to date:
 *
 *   --failpoints      conclave-node-failpoints.js, with failpoints
 *   --no-telemetry    conclave-node-no-telemetry.js, without metrics and traces
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { parseArgs } from 'node:util';
import { ROOT, formatJson, readText, writeAtomically } from '../workspace/files.js';
import { buildOnce } from './build-once.js';
import { buildCommit } from './commit.js';
import { bundleConsole } from './console-bundle.js';
import { linkedNotices } from './linked-libraries.js';
import {
  type BuildVariant,
  S3_CLIENT_BUNDLE,
  bundleForNode,
  bundleLibraries,
} from './node-bundle.js';
import { bundledPackages, thirdPartyNotices } from './notices.js';

const DIST = path.join(ROOT, 'dist');

const { values } = parseArgs({
  options: {
    app: { type: 'string' },
    failpoints: { type: 'boolean', default: false },
    'no-telemetry': { type: 'boolean', default: false },
  },
});

function nameSuffix({ failpoints, telemetry }: BuildVariant): string {
  return (failpoints ? '-failpoints' : '') + (telemetry ? '' : '-no-telemetry');
}

async function bundleApp(app: string, variant: BuildVariant): Promise<string[]> {
  const entry = path.join(ROOT, 'apps', app, 'src/main.ts');
  if (!fs.existsSync(entry)) return [];
  const name = (app === 'cli' ? 'conclavectl' : `conclave-${app}`) + nameSuffix(variant);
  const inputs = await bundleForNode(entry, path.join(DIST, `${name}.program.js`), variant);
  writeAtomically(path.join(DIST, `${name}.js`), readText(__dirname, 'launcher.cjs'), 0o755);
  return inputs;
}

/** Builds `@conclave/client` for the examples and tests. client-package.ts builds the published package. */
function bundleLocalClient(variant: BuildVariant): Promise<string[]> {
  writeAtomically(path.join(DIST, 'client/package.json'), '{ "name": "@conclave/client" }\n');
  const entry = path.join(ROOT, 'libs/client/sdk/src/index.ts');
  return bundleForNode(entry, path.join(DIST, 'client/index.js'), variant);
}

function bundleS3Client(variant: BuildVariant): Promise<string[]> {
  const entry = path.join(ROOT, 'libs/optional/backups/backup/src/store/s3-client.ts');
  return bundleForNode(entry, path.join(DIST, S3_CLIENT_BUNDLE), variant);
}

function bundleVariant(variant: BuildVariant): Promise<void> {
  const name = `conclave-node${nameSuffix(variant)}`;
  const stamp = path.join(DIST, 'stamps', `${name}.json`);
  return buildOnce(stamp, buildCommit(ROOT, process.env), async () => {
    const inputs = await bundleApp('node', variant);
    const scripts = fs.readdirSync(__dirname).map((file) => path.join(__dirname, file));
    const files = [...inputs, ...scripts, `dist/${name}.js`, `dist/${name}.program.js`];
    return files.map((file) => path.resolve(ROOT, file));
  });
}

async function bundleAlone(app: string, variant: BuildVariant): Promise<void> {
  if (app === 'console') return void (await bundleConsole(ROOT, DIST));
  if ((await bundleApp(app, variant)).length === 0) throw new Error(`apps/${app} has no program`);
  const readsBackups = app === 'node' || app === 'cli';
  await Promise.all([bundleLibraries(DIST, variant), readsBackups && bundleS3Client(variant)]);
}

async function main(): Promise<void> {
  const variant = { failpoints: values.failpoints, telemetry: !values['no-telemetry'] };
  if (nameSuffix(variant) !== '') return bundleVariant(variant);
  if (values.app !== undefined) return bundleAlone(values.app, variant);
  const started = new Date();
  const inputs = await Promise.all([
    ...fs.readdirSync(path.join(ROOT, 'apps')).map((app) => bundleApp(app, variant)),
    bundleLocalClient(variant),
    bundleS3Client(variant),
    bundleLibraries(DIST, variant),
    bundleConsole(ROOT, DIST),
  ]);
  writeAtomically(
    path.join(DIST, 'THIRD-PARTY-NOTICES.txt'),
    thirdPartyNotices(ROOT, inputs.flat(), linkedNotices(ROOT)),
  );
  writeAtomically(path.join(DIST, 'bundled.json'), formatJson(bundledPackages(inputs.flat())));
  // `npm start` skips the build if no source is newer than this file. It has the start time of the
  // build, because a later edit may be missing from the bundles.
  const stamp = path.join(DIST, 'built');
  fs.writeFileSync(stamp, '');
  fs.utimesSync(stamp, started, started);
}

void main();
