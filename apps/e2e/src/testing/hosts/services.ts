/** The services of a site, which show whether a procedure has kept the cluster usable. */
import { strict as assert } from 'node:assert';
import { randomUUID } from 'node:crypto';
import { Client, type ClientOptions, prefix as keysWith } from '@conclave/sdk';
import { Bystander } from '../cluster/bystander.js';
import { httpGet, until } from '../process.js';
import { read } from './manual.js';
import type { Site } from './site.js';

/** A user with the role `app`. */
export const SERVICE = { name: 'service', password: 'secret' };
export const ADD_SERVICE = `. /etc/conclave/admin.env
  conclavectl user add ${SERVICE.name}:${SERVICE.password}
  conclavectl user grant-role ${SERVICE.name} app`;

export type UserTls = Record<'ca' | 'cert' | 'key', Buffer>;

/** Returns the files that the workstation has now. */
export function userTls({ workstation }: Site, user = 'app'): UserTls {
  const file = (name: string): Buffer => read(workstation, `root/pki/${name}`);
  return { ca: file('ca.crt'), cert: file(`user-${user}.crt`), key: file(`user-${user}.key`) };
}

/** The timeouts only detect a hang, because the machine may be busy. */
export function newClient(options: ClientOptions): Client {
  return new Client({ timeoutMs: 30_000, dialTimeoutMs: 15_000, ...options });
}

export function gatewayUrls(site: Site): string[] {
  return [1, 2].map((n) => site.url(`https://10.0.0.${n}:2389`));
}

/**
 * Once the gateways report that they are ready, each must serve the greeting and accept a write, on a new
 * connection. The write deletes a key that does not exist, because the manual's examples name revisions.
 */
export async function expectGatewaysServe(site: Site, greeting: string): Promise<void> {
  for (const [at, url] of gatewayUrls(site).entries()) {
    const readyz = site.url(`http://10.0.0.${at + 1}:2391/readyz`);
    await until(`${url} is ready`, async () => (await httpGet(readyz)).status === 200);
    const options = { ...userTls(site), agent: false };
    const response = await httpGet(`${url}/api/keys/app/greeting`, options);
    assert.deepEqual({ url, ...response }, { url, status: 200, body: greeting });
    const client = newClient({ endpoints: [url], tls: userTls(site) });
    await client.kv.delete(`app/${randomUUID()}`).finally(() => client.close());
  }
}

/**
 * Runs a bystander on each gateway during `action`, which must not disturb them. `action` can give them the
 * workstation's current certificates.
 */
export async function withBystanders(
  site: Site,
  action: (deploy: () => void) => Promise<unknown>,
): Promise<void> {
  let tls = userTls(site);
  const options = {
    user: SERVICE.name,
    password: SERVICE.password,
    prefix: 'app/',
    tls: () => tls,
  };
  const bystanders: Bystander[] = [];
  try {
    for (const endpoint of gatewayUrls(site))
      bystanders.push(await Bystander.start({ ...options, endpoint }));
    await action(() => (tls = userTls(site)));
    assert.deepEqual(await Promise.all(bystanders.map((one) => one.disturbances())), [{}, {}]);
  } finally {
    await Promise.all(bystanders.map((one) => one.stop()));
  }
  // An expiry would be a write at an arbitrary point of the next procedure.
  const client = newClient({ endpoints: gatewayUrls(site), tls });
  await Promise.all(bystanders.map(({ leaseId }) => client.leases.revoke(leaseId))).finally(() =>
    client.close(),
  );
}

/** Writes during `action`, each time on a new connection. No write may fail or be lost. */
export async function whileWriting(
  prefix: string,
  connect: () => Client,
  action: () => Promise<void>,
): Promise<void> {
  const errors: string[] = [];
  let count = 0;
  const stopped = new AbortController();
  const writing = async (): Promise<void> => {
    while (!stopped.signal.aborted) {
      const client = connect();
      await client.kv.put(`${prefix}${count++}`, '').catch((error) => errors.push(String(error)));
      client.close();
    }
  };
  await Promise.all([writing(), action().finally(() => stopped.abort())]);
  assert.deepEqual(errors, []);
  assert.ok(count > 3, `only ${count} writes`);
  const reader = connect();
  assert.deepEqual(await reader.kv.count(keysWith(prefix)).finally(() => reader.close()), count);
}
