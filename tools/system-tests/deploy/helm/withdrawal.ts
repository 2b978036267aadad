/** Runs the shared scenario for withdrawing access with the commands of the Helm guide. */
import * as assert from 'node:assert/strict';
import {
  PASSWORD_FILES,
  readKeyAs,
  testWithdrawal,
} from '../../../../apps/e2e/src/testing/withdrawal.js';
import { until } from '../engine.js';
import type { ClientSecrets } from '../ledger.js';
import { GATEWAYS, NAME, type Release, WAIT_S, imageValues, isReady } from './release.js';

export async function withdrawal(release: Release): Promise<string> {
  const { namespace, options } = release;
  const certificates = new Map<string, ClientSecrets>();
  const rollBack = () => namespace.helm('rollback', NAME, '--wait', `--timeout=${WAIT_S}s`);
  const step = (redeclares: boolean, size: number, action: () => Promise<unknown>) => ({
    redeclares,
    async run(): Promise<void> {
      await action();
      await release.whole(size);
      await until('the gateways are ready', WAIT_S, async () =>
        (await namespace.pods(GATEWAYS)).every(isReady),
      );
    },
  });
  const secret = JSON.stringify({ stringData: PASSWORD_FILES });
  await namespace.kubectl('patch', 'secret', 'root-password', '--patch', secret);
  const upgraded = {
    ...imageValues(options.upgradeImage),
    'members.podAnnotations.withdrawal': 'upgraded',
  };
  const summary = await testWithdrawal(
    {
      declare: (file) => release.apply({ 'access.prune': true, 'access.declaration': file }),
      async undoDeclare() {
        await rollBack();
        const { access } = JSON.parse(await namespace.helm('get', 'values', NAME, '-o', 'json'));
        release.remember({ 'access.declaration': access.declaration });
      },
      conclavectl: (...args) => release.conclavectl(...args),
      async issue(users) {
        for (const user of users)
          certificates.set(user, await release.clientSecrets(`${NAME}-user-${user}`));
      },
      get: (key, { certificate, user }) =>
        readKeyAs(
          [`https://localhost:${release.relay?.port}`],
          key,
          certificates.get(certificate)!,
          user,
        ),
      disturbances: {
        'a restart of all pods': step(false, 3, () =>
          namespace.kubectl('delete', 'pods', `--selector=app.kubernetes.io/instance=${NAME}`),
        ),
        'a new member': step(true, 4, () => release.apply({ 'members.replicas': 4 })),
        'its removal': step(true, 3, () => release.apply({ 'members.replicas': 3 })),
        'an upgrade': step(true, 3, () => release.apply(upgraded)),
        'a rollback': step(true, 3, rollBack),
      },
    },
    { roles: {}, users: { app: { passwordFile: 'password' } } },
  );
  await assert.rejects(namespace.secret(`${NAME}-user-pruned`), /not found/);
  // The following scenarios expect the release to have the remembered values.
  await step(true, 3, () => release.apply({})).run();
  return summary;
}
