/** "Bootstrap another cluster" in the Compose guide. A separate Docker network stands for the other hosts. */
import * as assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { codeBlocks } from '../../../../apps/e2e/src/testing/doc-blocks.js';
import { docker, until } from '../engine.js';
import { GUIDE, type Stack } from './stack.js';

const MEMBERS = ['n1', 'n2', 'n3'];
const UPDATE = 'sh deploy/rolling-update.sh';

export async function bootstrapAnother(stack: Stack, heading: string): Promise<void> {
  const gateway = '{{(index .IPAM.Config 0).Gateway}}';
  stack.hostAddress = await docker('network', 'inspect', '-f', gateway, 'bridge');
  if (stack.get('CONCLAVE_TOKEN') === '') await replaceKnownToken(stack, heading);
  stack.configure(heading);
  await stack.follow(heading);
  const url = await stack.follow(heading, 1);
  const [settings = ''] = codeBlocks(GUIDE, 'ini', heading);
  await runCluster(stack, stack.localize(settings).replace('TOKEN', path.basename(url)));
}

/** A stack of the previous release has the token conclave-compose. This follows the refusal's advice. */
async function replaceKnownToken(stack: Stack, heading: string): Promise<void> {
  stack.configure(heading);
  await assert.rejects(stack.shell(UPDATE), /set CONCLAVE_TOKEN/);
  assert.match(await stack.shell('docker compose port discovery 8087'), /^127\.0\.0\.1:/);
  const token = randomBytes(16).toString('hex');
  stack.set('DISCOVERY_PUBLISH_ADDRESS', '');
  stack.set('CONCLAVE_TOKEN', token);
  await stack.shell(UPDATE);
  const url = `https://${stack.address('DISCOVERY_PORT')}/v1/clusters/${token}`;
  await until('the stack publishes to the new token', 60, async () =>
    (await stack.shell(`curl -fsS --cacert certs/ca.crt ${url}`)).includes('node3'),
  );
}

/** Starts three members with a CA of their own and these variables, and writes a key. */
async function runCluster(stack: Stack, settings: string): Promise<void> {
  const name = `${stack.project.name}-second`;
  const image = stack.get('CONCLAVE_IMAGE');
  const ca = path.join(stack.directory, 'discovery-ca.crt');
  fs.copyFileSync(path.join(stack.directory, 'certs/ca.crt'), ca);
  fs.chmodSync(ca, 0o644);
  const run = (flags: string, command: string) =>
    stack.shell(
      `docker run --network ${name} -v ${name}:/certs -w /certs ${flags} ${image} ${command}`,
    );
  const variables = settings.trim().replaceAll(/^/gm, '-e ').replaceAll('\n', ' ');
  await docker('network', 'create', name);
  try {
    await run('--rm', `conclavectl certs init . --hosts ${MEMBERS.join()} --users root`);
    for (const member of MEMBERS) {
      await run(
        `-d --name ${name}-${member} --network-alias ${member} -v ${ca}:/etc/conclave/discovery-ca.crt:ro ${variables}`,
        `conclave-node --name ${member} --data-dir /data --auto-join ` +
          `--listen-client-urls https://0.0.0.0:2379 --advertise-client-urls https://${member}:2379 ` +
          `--listen-peer-urls https://0.0.0.0:2380 --initial-advertise-peer-urls https://${member}:2380 ` +
          '--cert-file member.crt --key-file member.key --trusted-ca-file ca.crt ' +
          '--peer-cert-file member.crt --peer-key-file member.key --peer-trusted-ca-file ca.crt',
      );
    }
    const conclavectl = (args: string) =>
      run(
        '--rm',
        `conclavectl ${args} --endpoints https://n1:2379 --cacert ca.crt --cert user-root.crt --key user-root.key`,
      );
    await until('the second cluster has three members', 90, async () =>
      assert.equal((await conclavectl('member list')).match(/, started, n\d/g)?.length, 3),
    );
    assert.equal(await conclavectl('put second hello'), 'OK');
    assert.equal(await stack.etcdctl('get second'), '');
  } finally {
    await docker('rm', '-f', '-v', ...MEMBERS.map((member) => `${name}-${member}`));
    await docker('network', 'rm', name);
    await docker('volume', 'rm', name);
  }
}
