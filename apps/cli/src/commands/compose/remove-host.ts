/**
 * `compose remove-host`. Like the member, a lost NATS server counts toward its quorum until it is removed.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { ClusterService } from '@conclave/sdk';
import { EtcdError, type Member } from '@conclave/wire';
import { UsageError, failureText } from '../../shared/subcommand/errors.js';
import { nativeCommand } from '../../shared/subcommand/native-command.js';
import { PROJECT_DIRECTORY, readSecret } from './files.js';
import { listedHosts } from './host-endpoints.js';
import { connectToNats, natsPeerId } from './nats-system.js';

const NATS_TIMEOUT_MS = 5_000;
/** NATS takes up to about 20 s to elect a leader after it has lost one. */
const NATS_ATTEMPTS = 8;
const NATS_NOT_A_MEMBER = 10_044;

export const composeRemoveHost = nativeCommand(
  [],
  async ({ flags, endpoints, environment, out }) => {
    const [name = '', surplus] = flags.words;
    if (name === '' || surplus !== undefined) {
      throw new UsageError('compose remove-host requires one NAME argument');
    }
    // Outside a host's directory, this fails before the member is removed.
    readSecret(`${PROJECT_DIRECTORY}/secrets/nats-system`);
    const { members } = await endpoints.request(ClusterService.memberList, { linearizable: true });
    await removeHost(name, members, {
      removeMember: (ID) => endpoints.request(ClusterService.memberRemove, { ID }),
      removeNatsServer: () => removeNatsServer(name, listedHosts(environment)),
      print: (text) => out.print(text),
    });
  },
  { formats: ['simple'] },
);

interface RemovalPorts {
  removeMember(id: bigint): Promise<unknown>;
  removeNatsServer(): Promise<boolean>;
  print(text: string): void;
}

/** Completes an interrupted removal. Throws if the host has neither a member nor a NATS server. */
export async function removeHost(
  name: string,
  members: readonly Pick<Member, 'ID' | 'name'>[],
  ports: RemovalPorts,
): Promise<void> {
  const member = members.find((one) => one.name === name);
  if (member) await ports.removeMember(member.ID).catch(explainRefusal);
  const names = members.map((one) => one.name).join(', ');
  ports.print(
    member ? `Removed the member ${name}` : `${name} is not one of the members (${names})`,
  );
  const isRemoved = await ports.removeNatsServer().catch((error) => {
    throw new Error(
      `cannot remove the NATS server ${name}: ${failureText(error)}; start NATS on the other hosts, and run this again`,
    );
  });
  if (!member && !isRemoved) {
    throw new Error(
      `nothing was removed: no member or NATS server is named ${name}; check the name, unless the host was already removed`,
    );
  }
  ports.print(
    isRemoved ? `Removed the NATS server ${name}` : `${name} is not one of the NATS servers`,
  );
}

function explainRefusal(error: unknown): never {
  const text = failureText(error);
  if (!text.includes(EtcdError.UNHEALTHY_CLUSTER)) throw error;
  throw new Error(
    `${text}: the remaining members would have no quorum, so nothing was removed; first start or remove the members that are down`,
  );
}

/** Returns false if the cluster has no such server. */
async function removeNatsServer(peer: string, hosts: readonly string[]): Promise<boolean> {
  const nats = await connectToNats('system', PROJECT_DIRECTORY, hosts, 4 * NATS_TIMEOUT_MS);
  const request = JSON.stringify({ peer, peer_id: natsPeerId(peer) });
  try {
    for (let attempt = 1; ; attempt++) {
      const { error } = await nats
        .request('$JS.API.SERVER.REMOVE', request, { timeout: NATS_TIMEOUT_MS })
        .then((reply) => reply.json<{ error?: { err_code: number; description: string } }>())
        .catch((failure) => ({ error: { err_code: 0, description: failureText(failure) } }));
      if (error === undefined || error.err_code === NATS_NOT_A_MEMBER) return error === undefined;
      if (attempt === NATS_ATTEMPTS) throw new Error(error.description);
      await sleep(NATS_TIMEOUT_MS);
    }
  } finally {
    await nats.close();
  }
}
