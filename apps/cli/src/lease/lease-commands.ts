/** The `lease` subcommands. */
import { once } from 'node:events';
import { decodeUtf8 } from '@conclave/base';
import type { Client, Lease } from '@conclave/sdk';
import {
  EtcdError,
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseRevokeResponse,
  LeaseService,
  LeaseTimeToLiveResponse,
} from '@conclave/wire';
import { EXIT_BAD_CONNECTION, ArgumentError, failureText, orElse } from '../subcommand/errors.js';
import { isUnavailable } from '../connection/endpoints.js';
import { LEASE_KEEP_ALIVE, LEASE_TTL } from '../flags/flag-table.js';
import { parseGoInt } from '../flags/go-int.js';
import { leaseText } from '../print/simple.js';
import { type CommandArguments, etcdctlCommand } from '../subcommand/etcdctl-command.js';

/** etcd's client assumes this TTL until it has received the first response. */
const FIRST_RENEWAL_TIMEOUT_MS = 5_000;

function onlyWord({ words }: CommandArguments, otherwise: string): string {
  const [first, ...more] = words;
  if (first === undefined || more.length > 0) throw new ArgumentError(otherwise);
  return decodeUtf8(first);
}

function leaseOf(line: CommandArguments, otherwise: string): bigint {
  const id = parseGoInt(onlyWord(line, otherwise), 16);
  if (typeof id === 'bigint') return id;
  throw new ArgumentError(`bad lease ID arg (${id}), expecting ID in Hex`);
}

export const grantCommand = etcdctlCommand<LeaseGrantRequest>({
  flags: [],
  responseType: LeaseGrantResponse,
  read: (line) => {
    const ttl = parseGoInt(onlyWord(line, 'lease grant command needs TTL argument'), 10);
    if (typeof ttl === 'string') throw new ArgumentError(`bad TTL (${ttl})`);
    return LeaseGrantRequest.create({ TTL: Number(ttl) });
  },
  run: async (request, { endpoints, printer }) => {
    const pending = endpoints.request(LeaseService.leaseGrant, request);
    printer.show(LeaseGrantResponse, await orElse(pending, 1, 'failed to grant lease'));
  },
});

export const revokeCommand = etcdctlCommand({
  flags: [],
  responseType: LeaseRevokeResponse,
  read: (line) => leaseOf(line, 'lease revoke command needs 1 argument'),
  run: async (id, { endpoints, printer }) => {
    const pending = endpoints.request(LeaseService.leaseRevoke, { ID: id });
    printer.show(LeaseRevokeResponse, await orElse(pending, 1, 'failed to revoke lease'), { id });
  },
});

export const timeToLiveCommand = etcdctlCommand({
  flags: LEASE_TTL,
  responseType: LeaseTimeToLiveResponse,
  read: (line) => ({
    ID: leaseOf(line, 'lease timetolive command needs lease ID as argument'),
    keys: line.flags.bool('keys'),
  }),
  run: async (request, { endpoints, printer }) => {
    const pending = endpoints.request(LeaseService.leaseTimeToLive, request);
    const response = await orElse(pending, EXIT_BAD_CONNECTION);
    printer.show(LeaseTimeToLiveResponse, response, { withKeys: request.keys });
  },
});

export const listCommand = etcdctlCommand({
  flags: [],
  responseType: LeaseLeasesResponse,
  read: () => null,
  run: async (_options, { endpoints, printer }) => {
    const pending = endpoints.request(LeaseService.leaseLeases, {});
    printer.show(LeaseLeasesResponse, await orElse(pending, EXIT_BAD_CONNECTION));
  },
});

export const keepAliveCommand = etcdctlCommand({
  flags: LEASE_KEEP_ALIVE,
  responseType: LeaseKeepAliveResponse,
  read: (line) => ({
    id: leaseOf(line, 'lease keep-alive command needs lease ID as argument'),
    isOnce: line.flags.bool('once'),
  }),
  run: async ({ id, isOnce }, { endpoints, printer, out }) => {
    const client = await endpoints.client();
    const print = (response: LeaseKeepAliveResponse): void => {
      printer.show(LeaseKeepAliveResponse, response);
      if (out.gone) client.close();
    };
    if (isOnce) return void (await orElse(startRenewing(client, id, print), EXIT_BAD_CONNECTION));
    await orElse(renewUntilLost(client, id, print), EXIT_BAD_CONNECTION);
    if (printer.format === 'simple') out.print(`lease ${leaseText(id)} expired or revoked.`);
  },
});

type OnRenewal = (response: LeaseKeepAliveResponse) => void;

/** Rejects with the error of the last attempt, as etcdctl prints it. */
function startRenewing(client: Client, id: bigint, onRenewal: OnRenewal): Promise<Lease> {
  return client.leases
    .keepAlive(id, { timeoutMs: FIRST_RENEWAL_TIMEOUT_MS, onRenewal })
    .catch((error: Error) => Promise.reject(error.cause ?? error));
}

/** Resolves when the lease has expired or must be assumed to have, or the client is closed. */
async function renewUntilLost(client: Client, id: bigint, onRenewal: OnRenewal): Promise<void> {
  let failure: unknown = null;
  try {
    const { signal } = await startRenewing(client, id, (response) => {
      try {
        onRenewal(response);
      } catch (error) {
        failure = error;
        client.close();
      }
    });
    if (!signal.aborted) await once(signal, 'abort');
    failure ??= (signal.reason as Error).cause ?? null;
  } catch (error) {
    failure = error;
  }
  const isLost = isUnavailable(failure) || failureText(failure) === EtcdError.LEASE_NOT_FOUND;
  if (failure !== null && !isLost) throw failure as Error;
}
