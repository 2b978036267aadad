/**
 * Membership changes, as in `conclavectl member`. Transient errors are retried, and a retry first
 * checks whether the previous attempt succeeded.
 */
import { exampleUrl, findReplacement } from '@conclave/diagnostics';
import { type Client, ClientError } from '@conclave/sdk';
import { ELECTION, OUTAGE, isTransient, retry } from '@conclave/sdk/transient';
import { EtcdError, ClusterService, type Member } from '@conclave/wire';

/** A link counts as healthy only after five seconds. */
const TRANSIENT_ERRORS = [...ELECTION, EtcdError.UNHEALTHY_CLUSTER];
const TRIES_MAX = 15;
const PAUSE_MS = 1_000;

type RequestClient = Pick<Client, 'request'>;

function withRetries<T>(attempt: (isRetry: boolean) => Promise<T>): Promise<T> {
  return retry(
    (tries) => attempt(tries > 1),
    PAUSE_MS,
    (error, tries) => isTransient(error, TRANSIENT_ERRORS) && tries < TRIES_MAX,
  );
}

export function addLearner(client: RequestClient, peerURLs: readonly string[]): Promise<bigint> {
  return withRetries(async (isRetry) => {
    const addition = { id: 0n, peerURLs, force: false };
    const known = isRetry ? findReplacement(addition, await listMembers(client)) : undefined;
    if (known !== undefined) return known.ID;
    const request = { peerURLs: [...peerURLs], isLearner: true };
    return (await client.request(ClusterService.memberAdd, request)).member?.ID ?? 0n;
  });
}

export function removeMember(client: RequestClient, ID: bigint): Promise<void> {
  return withRetries(async (isRetry) => {
    if (isRetry && !(await listMembers(client)).some((member) => member.ID === ID)) return;
    await client.request(ClusterService.memberRemove, { ID });
  });
}

/**
 * Returns false if the learner has not caught up or the error is transient. The caller should
 * retry.
 */
export async function promoteMember(client: RequestClient, ID: bigint): Promise<boolean> {
  try {
    await client.request(ClusterService.memberPromote, { ID });
    return true;
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    const isNotYet =
      error.message.includes('in sync with leader') ||
      isTransient(error, [...OUTAGE, ...TRANSIENT_ERRORS]);
    if (!isNotYet) throw error;
    return false;
  }
}

async function listMembers(client: RequestClient): Promise<readonly Member[]> {
  return (await client.request(ClusterService.memberList, { linearizable: true })).members;
}

/** The cluster accepts any name, but two members with one name cannot start, or replace each other. */
export function isNameTaken(name: string, members: readonly Member[], replacedID = 0n): boolean {
  const wanted = name.trim();
  return wanted !== '' && members.some((one) => one.name === wanted && one.ID !== replacedID);
}

/**
 * Suggests a client URL by subtracting 1 from the port: `http://host:2379` for `http://host:2380`.
 * The scheme is that of the other members' client URLs.
 */
export function clientUrlFor(peerURL: string, members: readonly Member[]): string {
  const match = /^https?:\/\/(.+):(\d{1,5})\/?$/.exec(peerURL.trim());
  if (match === null) return '';
  const [, host = '', port] = match;
  return exampleUrl(members, 'clientURLs', host).replace(/\d+$/, String(Number(port) - 1));
}
