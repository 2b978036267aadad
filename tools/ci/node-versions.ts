/** Installs the Node.js versions that CI tests. `engines` in package.json names exactly these. */
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { digest, temporaryFolder } from '../release/host.js';
import { type Architecture, NODE_SHA256, NODE_VERSION } from '../release/linux/pins.js';
import { createCondaPrefix, install } from './prerequisites.js';

export const OLDEST_NODE = 20;
/** The archives, the packages and the image include this version. */
export const SHIPPED_NODE = Number.parseInt(NODE_VERSION, 10);
export const SMOKE_TESTED_NODES = [22, 26];

/** Returns the path of the executable, which `installNode` provides. */
export function nodePath(major: number): string {
  if (major !== SHIPPED_NODE && process.version.startsWith(`v${major}.`)) return process.execPath;
  const version = major === SHIPPED_NODE ? NODE_VERSION : major;
  return path.join(os.tmpdir(), `conclave-node-${version}`, 'bin/node');
}

/** Returns the variables with which `node` and the npm scripts run this version. */
export function nodeVariables(major: number): Record<string, string> {
  if (nodePath(major) === process.execPath) return {};
  return { PATH: path.dirname(nodePath(major)) + path.delimiter + process.env['PATH'] };
}

export function installNode(major: number): boolean {
  const node = nodePath(major);
  if (major === SHIPPED_NODE) return installShippedNode(node);
  const prefix = path.resolve(node, '../..');
  return node === process.execPath || createCondaPrefix(prefix, [`nodejs=${major}`]);
}

/**
 * conda-forge lacks the pinned version, and its builds have no startup snapshot, which doubles the
 * cost of a short process. The checksum proves that npm's copy is the Node.js project's executable.
 */
function installShippedNode(node: string): boolean {
  const pinned = NODE_SHA256[process.arch as Architecture];
  if (fs.existsSync(node) && digest(node) === pinned) return true;
  const name = `node-linux-${process.arch}`;
  const [work, bin] = [temporaryFolder(), path.dirname(node)];
  const archive = `${work}/${name}-${NODE_VERSION}.tgz`;
  fs.mkdirSync(bin, { recursive: true });
  const isExtracted =
    install('npm', ['pack', '--silent', `--pack-destination=${work}`, `${name}@${NODE_VERSION}`]) &&
    install('tar', ['-xzf', archive, '-C', bin, '--strip-components=2', 'package/bin/node']);
  if (!isExtracted) return false;
  if (digest(node) === pinned) return true;
  fs.rmSync(node);
  console.error(`${name}@${NODE_VERSION} does not have the checksum ${pinned}`);
  return false;
}
