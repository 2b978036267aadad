/**
 * `compose stack-certs`: the certificates of deploy/secure.yml. Each server's volume receives ca.crt and
 * its own key pair, and the clients' volume receives the user certificates. The CA's key stays in
 * `authority`.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { type FileContent, writeFileAtomically, writeFiles } from '@conclave/certs';
import { readSettingFile } from '@conclave/sockets';
import { removeDurablySync } from '@conclave/storage/files';
import type { Environment } from '../../shared/command.js';
import { orUsageError } from '../../shared/subcommand/errors.js';
import {
  SERVERS,
  initCertificates,
  renewCertificates,
  renewRevocations,
} from '../certs/certificate-directory.js';
import { readCerts } from '../certs/certs-command.js';
import { installRevocations } from './revocations.js';

export function stackVolumes(root: string): string[] {
  return [...Object.keys(SERVERS), 'clients'].map((name) => join(root, name));
}

/** Creates the CA on the first run, and renews the certificates on later runs. */
export async function renewStackCertificates(root: string, env: Environment): Promise<void> {
  const authority = join(root, 'authority');
  const isNew = !fs.existsSync(join(authority, 'ca.key'));
  const flags = ['--hosts', env['HOSTS'] ?? '', '--users', env['USERS'] ?? ''];
  const { options } = orUsageError(readCerts(['renew', authority, ...flags]));
  await (isNew ? initCertificates : renewCertificates)(options);
  await renewRevocations(authority, options.days);
  const copies: FileContent[] = [];
  const copy = (name: string, volume: string, newName = name): void => {
    const content = readSettingFile(join(authority, name));
    copies.push({ file: join(root, volume, newName), content, access: { mode: 0o600 } });
  };
  for (const server of Object.keys(SERVERS)) {
    copy('ca.crt', server);
    for (const kind of ['crt', 'key']) copy(`${server}.${kind}`, server, `own.${kind}`);
  }
  for (const name of fs.readdirSync(authority)) {
    // stack.sh commits a revocation from the clients' volume, and issued.jsonl names the other users.
    if (name === 'ca.crt' || name === 'issued.jsonl' || name.startsWith('user-'))
      copy(name, 'clients');
  }
  writeFiles(copies);
  await installRevocations(authority, stackVolumes(root));
}

/**
 * Runs a stage of a CA rotation, unless another one has not reached all servers. The file `deploying`
 * names the stage until stack.sh has restarted them. `rotate` returns an exit code.
 */
export async function beginStage(
  authority: string,
  stage: string,
  rotate: () => Promise<number>,
): Promise<number> {
  const file = join(authority, 'deploying');
  const pending = fs.existsSync(file) ? readSettingFile(file).toString().trim() : '';
  if (pending !== '' && pending !== stage) {
    throw new Error(
      `the previous stage did not finish; run: sh deploy/stack.sh rotate-ca ${pending}`,
    );
  }
  writeFileAtomically(file, `${stage}\n`);
  const code = await rotate();
  if (code !== 0 && pending === '') removeDurablySync(file);
  return code;
}
