/** Applies `access.yml` to a new cluster on three hosts. A problem is one line of text, or '' for none. */
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { decodeUtf8 } from '@conclave/base';
import { AuthService } from '@conclave/wire';
import type { CommandCall } from '../../shared/command.js';
import type { Endpoints } from '../../shared/connection/endpoints.js';
import { Output } from '../../shared/terminal/output.js';
import { applyCommand } from '../apply/apply.js';
import { needsInitialRun, openClusterProblem } from '../apply/initial-run.js';
import { readDeclaration } from '../apply/read-declaration.js';
import { userSettings } from '../certs/certificate-directory.js';
import { LOCAL_MEMBER } from './host-endpoints.js';

const FILE = 'access.yml';
const MEMBER_HEALTH = 'http://127.0.0.1:2381/health';
const RETRY_MS = 1_000;

class MemoryOutput extends Output {
  content = '';

  protected override write(bytes: Uint8Array): void {
    this.content += decodeUtf8(bytes);
  }
}

export async function applyInitialAccess(
  call: CommandCall,
  file: string,
  endpoint: string,
): Promise<string> {
  const err = new MemoryOutput(-1, false);
  const args = [file, '--initial', '--endpoints', endpoint];
  if ((await applyCommand({ ...call, err, path: ['apply'], args })) !== 0)
    return err.content
      .replace(/^Error: /m, '')
      .replace(/\.?\nHint: /, '. Hint: ')
      .replace(/\s+/g, ' ')
      .trim();
  call.err.text(err.content);
  return '';
}

/** Runs in a directory with the file and `pki`. Retries until it succeeds. */
export async function initializeAccess(call: CommandCall): Promise<void> {
  const asRoot = userSettings('pki', 'user-root').map(([flag, file]) => [
    `CONCLAVECTL_${flag.toUpperCase()}`,
    file,
  ]);
  const environment = { ...call.environment, ...Object.fromEntries(asRoot) };
  for (let reported = ''; ; await sleep(RETRY_MS)) {
    // The member waits for the other hosts, which may start much later.
    if (!(await isMemberHealthy())) continue;
    const problem = await applyInitialAccess({ ...call, environment }, FILE, LOCAL_MEMBER);
    if (problem === '') return;
    if (problem !== reported) call.err.print(`error: ${FILE} was not applied: ${problem}`);
    reported = problem;
  }
}

function isMemberHealthy(): Promise<boolean> {
  return fetch(MEMBER_HEALTH, { signal: AbortSignal.timeout(10 * RETRY_MS) })
    .then((response) => response.text().then(() => response.ok))
    .catch(() => false);
}

/** For `doctor`: the first run may have failed, and a restore can disable authentication. */
export async function checkInitialAccess(endpoints: Endpoints, file: string): Promise<string> {
  if (!existsSync(file)) return '';
  const wanted = readDeclaration(file, { skipsPasswords: true }).declaration;
  if (!(await endpoints.request(AuthService.authStatus, {})).enabled)
    return openClusterProblem(file, wanted);
  if (!(await needsInitialRun(endpoints))) return '';
  if (Array.isArray(wanted)) return `${file} is invalid: ${wanted.join('; ')}`;
  const hasUsers = [...(wanted.users?.keys() ?? [])].some((name) => name !== 'root');
  return hasUsers ? `${file} has not been applied to the new cluster` : '';
}
