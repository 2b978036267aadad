/** The service `renewal`, which has the CA's key and therefore no network (ADR 42). */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { CommandCall } from '../../shared/command.js';
import { withDirectoryLock } from '../certs/directory-lock.js';
import { PROJECT_DIRECTORY, READY_FILE, readIfExists } from './files.js';
import { hostVolumes } from './host-setup.js';
import { STATE_DIRECTORY, STATUS_INTERVAL_MS, writeStatus } from './host-state.js';
import { type RenewalPaths, daysLeft, renewAll, serviceDirectories } from './renewal.js';
import { stackVolumes } from './stack-certs.js';

const RENEWAL_POLL_MS = 2_000;

export async function runRenewal(call: CommandCall): Promise<never> {
  const layout = fs.existsSync(PROJECT_DIRECTORY)
    ? { pki: join(PROJECT_DIRECTORY, 'pki'), volumes: hostVolumes('/volumes') }
    : { pki: '/certs/authority', volumes: stackVolumes('/certs') };
  const paths = { ...layout, credentials: '/credentials', state: STATE_DIRECTORY };
  const report = reporter(call);
  for (let handled = '', previous = inputsOf(paths); ; await sleep(RENEWAL_POLL_MS)) {
    // If the operator has replaced the directory, only a restart mounts the new one.
    if (!fs.existsSync(paths.pki)) {
      report(`${paths.pki} does not exist`);
      throw new Error('exiting to mount the directory again');
    }
    const inputs = inputsOf(paths);
    // A copy may be in progress while the files still change.
    const isDue = inputs === previous && inputs !== handled;
    previous = inputs;
    if (!isDue) continue;
    handled = inputs;
    const { renewed, problems } = await withDirectoryLock(paths.pki, () => renewAll(paths));
    for (const file of renewed) call.out.print(`renewed ${file}`);
    report(problems.join('; '));
    if (daysLeft(readIfExists(join(paths.volumes[0] ?? '', 'own.crt'))) > 0)
      fs.writeFileSync(READY_FILE, '');
    else fs.rmSync(READY_FILE, { force: true });
  }
}

/** Changes with any file that a round reads, and every hour of the wall clock. */
export function inputsOf(paths: RenewalPaths): string {
  const { pki, volumes } = paths;
  const files = [
    ...fs.readdirSync(pki).map((name) => join(pki, name)),
    ...volumes,
    ...serviceDirectories(paths),
  ];
  const changes = files.map((file) => fs.statSync(file, { throwIfNoEntry: false })?.ctimeMs);
  return [Math.floor(Date.now() / STATUS_INTERVAL_MS), ...changes].join();
}

/** Returns a function that logs a new problem, and keeps the service's status current for `doctor`. */
function reporter({ err }: CommandCall): (problem: string) => void {
  process.once('SIGTERM', () => {
    writeStatus(STATE_DIRECTORY, 'it is stopped');
    process.exit(0);
  });
  let last = { hour: 0, problem: '' };
  return (problem) => {
    const hour = Math.floor(Date.now() / STATUS_INTERVAL_MS);
    if (hour === last.hour && problem === last.problem) return;
    if (problem !== last.problem)
      err.print(problem === '' ? 'the problem is resolved' : `error: ${problem}`);
    writeStatus(STATE_DIRECTORY, problem);
    last = { hour, problem };
  };
}
