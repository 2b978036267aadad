/** Runs the withdrawal scenario with the commands that both Compose layouts share. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { httpGet } from '../../../apps/e2e/src/testing/process.js';
import { PASSWORD_FILES, testWithdrawal } from '../../../apps/e2e/src/testing/withdrawal.js';
import { until } from './engine.js';
import type { ClientSecrets } from './ledger.js';

export interface ComposeDirectory {
  readonly directory: string;
  shell(script: string): Promise<string>;
}

export interface ComposeLayout extends ComposeDirectory {
  /** The addresses and ports that serve clients now. */
  servers(): string[];
  /** The guide's command that revokes the user `app`. */
  readonly revocation: string;
  afterFirstDeclaration?(): Promise<unknown>;
  readonly disturbances: Readonly<Record<string, () => Promise<unknown>>>;
}

const BASE = {
  authentication: true,
  roles: { app: { permissions: [{ prefix: 'app/', access: 'readwrite' }] } },
  users: { app: { roles: ['app'] } },
};

/** An open connection would outlast a revocation. `auth` is `NAME:PASSWORD`. */
export function getOnNewConnection(url: string, secrets: ClientSecrets, auth?: string) {
  const options = { ...secrets, agent: false, auth, timeout: 30_000 };
  return httpGet(url, options);
}

/** Issues credentials for another machine, which the operator must be able to copy. */
export async function issueCredentials(
  at: ComposeDirectory,
  user: string,
  flags = '',
): Promise<ClientSecrets> {
  await at.shell(
    `docker compose run --rm -v "$PWD/${user}:/credentials" credentials ${user} ${flags}; test -r ${user}/user.key`,
  );
  const read = (name: string): Buffer => fs.readFileSync(path.join(at.directory, user, name));
  return { ca: read('ca.crt'), cert: read('user.crt'), key: read('user.key') };
}

export async function testComposeWithdrawal(layout: ComposeLayout): Promise<void> {
  const issued = new Map<string, ClientSecrets>();
  const conclavectl = (...args: string[]) =>
    layout.shell(`docker compose run --rm -T conclavectl ${args.join(' ')}`);
  const get = (key: string, user: string, auth?: string) =>
    Promise.all(
      layout
        .servers()
        .map((one) =>
          getOnNewConnection(`https://${one}/api/keys/${key}`, issued.get(user)!, auth),
        ),
    );
  const summary = await testWithdrawal(
    {
      conclavectl,
      async declare(file) {
        for (const [name, text] of Object.entries({
          ...PASSWORD_FILES,
          'access.yml': JSON.stringify(file),
        })) {
          await layout.shell(`echo '${text}' > ${name}`);
        }
        await conclavectl('apply', 'access.yml', '--prune');
        if (issued.size === 0) await layout.afterFirstDeclaration?.();
      },
      async issue(users) {
        for (const user of users)
          issued.set(user, await issueCredentials(layout, user, '--uid "$(id -u)"'));
      },
      async revoke(user) {
        await layout.shell(layout.revocation.replace(/app$/m, user));
        await until('every server has the list', 60, async () =>
          (await get('none', user)).every(({ body }) => /serial \w+ revoked/.test(body)),
        );
      },
      async get(key, { certificate, user }) {
        const pages = await get(key, certificate, user && `${user.name}:${user.password}`);
        return pages.map(({ body }) => body || 'no response');
      },
      disturbances: Object.fromEntries(
        Object.entries(layout.disturbances).map(([name, run]) => [name, { run }]),
      ),
    },
    BASE,
  );
  console.log(`  ${summary}`);
}
