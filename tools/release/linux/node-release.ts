/** Downloads the pinned Node.js, and checks that it is current, because users cannot replace it. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { messageOf } from '../../command.js';
import { digest, run, temporaryFolder, verifyChecksum } from '../host.js';
import { type Architecture, NODE_SHA256, NODE_VERSION } from './pins.js';

/** An entry of nodejs.org's `index.json`, which lists the newest version first. */
export interface NodeRelease {
  readonly version: string;
  readonly date: string;
  readonly security: boolean;
}

const ORIGIN = 'https://nodejs.org/dist';
const DOWNLOAD_TIMEOUT_MS = 600_000;
/** Supported lines have releases more often, so this also detects the end of a line's support. */
const AGE_DAYS_MAX = 180;
const DAY_MS = 86_400_000;

export async function checkNodeIsCurrent(): Promise<void> {
  const releases = JSON.parse(String(await download('index.json'))) as NodeRelease[];
  const problem = nodeVersionProblem(NODE_VERSION, releases, Date.now());
  if (problem === null) return;
  throw new Error(`${problem}; update tools/release/linux/pins.ts and the Dockerfile`);
}

/** Returns why a release must not include `version`, or null. */
export function nodeVersionProblem(
  version: string,
  releases: readonly NodeRelease[],
  nowMs: number,
): string | null {
  const line = releases.filter((one) => one.version.startsWith(`v${version.split('.')[0]}.`));
  const at = line.findIndex((one) => one.version === `v${version}`);
  const pinned = line[at];
  if (pinned === undefined) return `Node.js ${version} is not in the list of releases`;
  const missed = line.slice(0, at).filter(({ security }) => security);
  if (missed.length > 0) {
    const versions = missed.map((one) => one.version).join(', ');
    return `Node.js ${version} lacks the security fixes of ${versions}`;
  }
  const days = Math.floor((nowMs - Date.parse(pinned.date)) / DAY_MS);
  if (days <= AGE_DAYS_MAX) return null;
  return `Node.js ${version} is ${days} days old, and the limit is ${AGE_DAYS_MAX}`;
}

/** Returns a folder with the verified `bin/node` and its `LICENSE`, and the official URL of their archive. */
export async function downloadNode(arch: Architecture): Promise<{ folder: string; url: string }> {
  const name = `node-v${NODE_VERSION}-linux-${arch}`;
  const file = `v${NODE_VERSION}/${name}.tar.xz`;
  const work = temporaryFolder();
  const archive = path.join(work, 'node.tar.xz');
  fs.writeFileSync(archive, await download(file));
  run('tar', [
    '-xf',
    archive,
    '-C',
    work,
    '--no-same-owner',
    `${name}/bin/node`,
    `${name}/LICENSE`,
  ]);
  const folder = path.join(work, name);
  verifyChecksum(`bin/node in ${file}`, digest(path.join(folder, 'bin/node')), NODE_SHA256[arch]);
  return { folder, url: `${ORIGIN}/${file}` };
}

async function download(file: string): Promise<Buffer> {
  const url = `${process.env['NODEJS_ORG_MIRROR'] || ORIGIN}/${file}`;
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(DOWNLOAD_TIMEOUT_MS) });
    if (!response.ok) throw new Error(`HTTP status ${response.status}`);
    return Buffer.from(await response.arrayBuffer());
  } catch (error) {
    const advice = 'check the connection, or set NODEJS_ORG_MIRROR';
    throw new Error(`cannot download ${url}: ${messageOf(error)}; ${advice}`);
  }
}
