/** `lease ...`: grants, ends, renews leases and tells about them. */
import { decodeUtf8 } from '@conclave/base';
import {
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseRevokeResponse,
  LeaseService,
  LeaseTimeToLiveResponse,
} from '@conclave/wire';
import { EXIT_CONNECTION, TypedFault, orElse } from '../command-fault.js';
import { LEASE_KEEP_ALIVE, LEASE_TTL } from '../flag-table.js';
import { parseGoInt } from '../go-int.js';
import { leaseText } from '../print/simple.js';
import type { Line, Verb } from '../verb.js';
import { KeepAlive } from './keep-alive.js';

function onlyWord({ words }: Line, otherwise: string): string {
  const [first, ...more] = words;
  if (first === undefined || more.length > 0) throw new TypedFault(otherwise);
  return decodeUtf8(first);
}

function leaseOf(line: Line, otherwise: string): bigint {
  const id = parseGoInt(onlyWord(line, otherwise), 16);
  if (typeof id === 'bigint') return id;
  throw new TypedFault(`bad lease ID arg (${id}), expecting ID in Hex`);
}

export const grantVerb: Verb<LeaseGrantRequest> = {
  flags: [],
  answer: LeaseGrantResponse,
  read: (line) => {
    const ttl = parseGoInt(onlyWord(line, 'lease grant command needs TTL argument'), 10);
    if (typeof ttl === 'string') throw new TypedFault(`bad TTL (${ttl})`);
    return LeaseGrantRequest.create({ TTL: Number(ttl) });
  },
  run: async (request, { endpoints, printer }) => {
    const asked = endpoints.ask(LeaseService.leaseGrant, request);
    printer.show(LeaseGrantResponse, await orElse(asked, 1, 'failed to grant lease'));
  },
};

export const revokeVerb: Verb<bigint> = {
  flags: [],
  answer: LeaseRevokeResponse,
  read: (line) => leaseOf(line, 'lease revoke command needs 1 argument'),
  run: async (id, { endpoints, printer }) => {
    const asked = endpoints.ask(LeaseService.leaseRevoke, { ID: id });
    printer.show(LeaseRevokeResponse, await orElse(asked, 1, 'failed to revoke lease'), { id });
  },
};

export const timeToLiveVerb: Verb<{ readonly ID: bigint; readonly keys: boolean }> = {
  flags: LEASE_TTL,
  answer: LeaseTimeToLiveResponse,
  read: (line) => ({
    ID: leaseOf(line, 'lease timetolive command needs lease ID as argument'),
    keys: line.flags.bool('keys'),
  }),
  run: async (request, { endpoints, printer }) => {
    const asked = endpoints.ask(LeaseService.leaseTimeToLive, request);
    const answer = await orElse(asked, EXIT_CONNECTION);
    printer.show(LeaseTimeToLiveResponse, answer, { withKeys: request.keys });
  },
};

export const listVerb: Verb<null> = {
  flags: [],
  answer: LeaseLeasesResponse,
  read: () => null,
  run: async (_asked, { endpoints, printer }) => {
    const asked = endpoints.ask(LeaseService.leaseLeases, {});
    printer.show(LeaseLeasesResponse, await orElse(asked, EXIT_CONNECTION));
  },
};

export const keepAliveVerb: Verb<{ readonly id: bigint; readonly isOnce: boolean }> = {
  flags: LEASE_KEEP_ALIVE,
  answer: LeaseKeepAliveResponse,
  read: (line) => ({
    id: leaseOf(line, 'lease keep-alive command needs lease ID as argument'),
    isOnce: line.flags.bool('once'),
  }),
  run: async ({ id, isOnce }, { endpoints, printer, out }) => {
    const renewals = new KeepAlive(endpoints, id);
    if (isOnce) {
      const answer = await orElse(renewals.once(), EXIT_CONNECTION);
      return printer.show(LeaseKeepAliveResponse, answer);
    }
    const lost = renewals.untilLost((answer) => {
      printer.show(LeaseKeepAliveResponse, answer);
      return !out.gone;
    });
    await orElse(lost, EXIT_CONNECTION);
    if (printer.form !== 'simple') return;
    out.line(`lease ${leaseText(id)} expired or revoked.`);
    out.flush();
  },
};
