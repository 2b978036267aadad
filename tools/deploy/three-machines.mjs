// Tests deploy/three-machines.yml. Each machine is a Compose project with its own loopback address.
import fs from 'node:fs';
import path from 'node:path';

import { freePorts } from '../testing/ports.mjs';
import { Project, run } from './engine.mjs';
import { wipeMember } from './members.mjs';

const ADDRESSES = ['127.0.0.11', '127.0.0.12', '127.0.0.13'];
/** The owner of the certificates. Root is avoided because it would hide permission errors. */
const [UID, GID] = process.getuid() === 0 ? [23456, 34567] : [process.getuid(), process.getgid()];

export async function threeMachines(base, ctl, folder) {
  if (process.platform !== 'linux') return 'skipped: host networking requires Linux';
  const pki = path.join(folder, 'pki');
  await run(process.execPath, [ctl, 'certs', 'init', pki, '--hosts', ADDRESSES.join(',')]);
  for (const file of ['', ...fs.readdirSync(pki)]) fs.chownSync(path.join(pki, file), UID, GID);
  const [client, peer, metrics] = (await freePorts(3)).map(String);
  const machines = ADDRESSES.map(
    (address, index) =>
      new Project(`${base.name}-m${index + 1}`, base.folder, {
        ...base.env,
        COMPOSE_FILE: 'deploy/three-machines.yml',
        MEMBER_NAME: `m${index + 1}`,
        MEMBER_ADDRESS: address,
        MEMBER_USER: `${UID}:${GID}`,
        MEMBERS: ADDRESSES.map((one, at) => `m${at + 1}=https://${one}:${peer}`).join(','),
        CERTS_DIR: pki,
        ...{ CLIENT_PORT: client, PEER_PORT: peer, METRICS_PORT: metrics },
      }),
  );
  const conclavectl = (machine, ...args) =>
    machine.compose('exec', '-T', 'member', 'conclavectl', '--command-timeout=30s', ...args);
  try {
    await Promise.all(machines.map((machine) => machine.compose('up', '-d', '--wait')));
    await conclavectl(machines[0], 'put', 'greeting', 'hello');
    const result = await wipeMember(machines[2], 'member', 'm3');
    // Without the first machine, the quorum depends on the replaced member.
    await machines[0].compose('stop');
    const value = await conclavectl(machines[2], 'get', 'greeting', '--print-value-only');
    if (value !== 'hello') throw new Error(`the replaced member read ${JSON.stringify(value)}`);
    return result;
  } catch (error) {
    for (const machine of machines) console.error(await machine.compose('logs', '--tail=30'));
    throw error;
  } finally {
    for (const machine of machines) await machine.destroy();
  }
}
