/** Runs the manual's shell blocks on the hosts that their first lines name. */
import { strict as assert } from 'node:assert';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { codeBlocks } from '../doc-blocks.js';
import type { Host, Site } from './site.js';

export const GATEWAYS = 'docs/guides/operators/gateways.md';
export const DISCOVERY = 'docs/guides/operators/discovery.md';
export const SETUP = 'docs/guides/operators/production.md';
export const EMERGENCIES = 'docs/guides/operators/emergencies.md';
export const SECURITY = 'docs/guides/operators/security.md';
export const SETUP_STEPS = [
  '1. Create the certificates and the backup key',
  '2. Install the package and the keys',
  '3. Configure and start the members',
  '4. Enable authentication',
];
/** The errors with which a second paste may end. */
const ALREADY_DONE = /lacks \w+\.key/;
/** The exit code of `doctor` is ignored, because a busy machine causes warnings. */
const DOCTOR = /^conclavectl doctor(.*\\\n)*.*/m;

export function read(host: Host, file: string): Buffer {
  return fs.readFileSync(join(host.root, file));
}

/** Returns the output, or rejects if any command fails. */
export async function run(host: Host, script: string): Promise<string> {
  const { code, stdout, stderr } = await host.shell(`set -e\n${script.replace(DOCTOR, '$& || :')}`);
  if (code !== 0) throw new Error(`${script}\nexited with ${code}: ${stdout}${stderr}`);
  return stdout + stderr;
}

/** Returns the hosts that the first line of a block names. */
export function hostsOf({ hosts, workstation }: Site, block: string): readonly Host[] {
  const [n1, n2, n3] = hosts;
  const where = /^# On (.*)/.exec(block)?.[1] ?? '';
  const named = {
    'the workstation': [workstation],
    'every host': hosts,
    'n1 and n2': [n1, n2],
    'n2 and n3': [n2, n3],
    n1: [n1],
    n3: [n3],
  }[where];
  if (named === undefined) throw new Error(`no host is named in ${block}`);
  return named;
}

/** Pastes a block that has already succeeded. */
export async function repeat(site: Site, block: string): Promise<string> {
  const script = block.replace(DOCTOR, '$& || :');
  const results = await Promise.all(hostsOf(site, block).map((host) => host.shell(script)));
  const failed = results.filter(({ code, stderr }) => code !== 0 && !ALREADY_DONE.test(stderr));
  assert.equal(failed.length, 0, JSON.stringify(failed));
  return results.map(({ stdout }) => stdout).join('');
}

/** Runs each shell block of a section twice, and returns the output. */
export async function follow(
  site: Site,
  page: string,
  heading: string,
  edit = (block: string) => block,
): Promise<string> {
  let output = '';
  for (const block of codeBlocks(page, 'sh', heading).map(edit)) {
    output += (await Promise.all(hostsOf(site, block).map((host) => run(host, block)))).join('');
    output += await repeat(site, block);
  }
  return output;
}

/** Makes the discovery guide's edit in the settings of a member or a gateway. */
export function withDiscovery({ workstation }: Site, settings: string): string {
  const urls = /^DISCOVERY=(.*)/m.exec(String(read(workstation, 'root/pki/token.env')))?.[1] ?? '';
  const [member = '', gateway = ''] = codeBlocks(DISCOVERY, 'ini', 'Install the service');
  return settings
    .replace(/^ETCD_INITIAL_CLUSTER=.*\n/m, member)
    .replace(/^CONCLAVE_GATEWAY_ENDPOINTS=.*\n/m, gateway)
    .replace('$DISCOVERY', urls);
}
