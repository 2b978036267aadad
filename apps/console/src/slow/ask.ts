/** What the page asks: each member for its slowest requests, and who asks for most just now. */
import { hexId } from '@conclave/base';
import {
  type ClientRow,
  type PrefixRow,
  type TopLook,
  type TopPage,
  type WatchRow,
  busiestClients,
  busiestPrefixes,
  busiestWatches,
} from '@conclave/diagnostics';
import { type Client, ClientError } from '@conclave/sdk';
import { ClusterService, InsightService } from '@conclave/wire';
import { failureOf } from '../asked.js';
import { reasonOf } from '../session.js';
import { type ToldCall, toldCall } from './told-call.js';

const ASK_MS = 5_000;
const CALLS_MAX = 1_000;
const ROWS_MAX = 100;
/** What was counted for less tells nothing. */
const COUNT_MS = 3_000;

export interface MemberName {
  /** In hex, as addresses of pages have it. */
  readonly id: string;
  readonly name: string;
}

export interface SlowSight {
  readonly members: readonly MemberName[];
  readonly calls: readonly ToldCall[];
  /** Members that did not tell, and why. */
  readonly silent: readonly string[];
}

/** `member`: id in hex, '' for all; `withinMs`: how long ago at most. */
export async function askSlow(
  client: Client,
  signal: AbortSignal,
  member: string,
  withinMs: number,
): Promise<SlowSight> {
  const minTimeMs = Date.now() - withinMs;
  const { members, answers, silent } = await askEach(
    client,
    signal,
    member,
    async (one, options) => {
      const memberID = BigInt(`0x${one.id}`);
      const request = { memberID, minTimeMs, limit: CALLS_MAX };
      const { calls } = await client.request(InsightService.slow, request, options);
      return calls.map((call) => toldCall(call, one.name));
    },
  );
  return { members, calls: answers.flat(), silent };
}

export interface Busiest {
  /** Members count only while somebody looks, and have just begun. */
  readonly isNew: boolean;
  readonly looks: readonly TopLook[];
  readonly clients: readonly ClientRow[];
  readonly prefixes: readonly PrefixRow[];
  readonly watches: readonly WatchRow[];
}

/** `before`: the answer before this one, for events are told as sums. */
export async function askBusiest(
  client: Client,
  signal: AbortSignal,
  member: string,
  before: Busiest | null,
): Promise<Busiest> {
  const { answers } = await askEach(client, signal, member, async (one, options) => {
    const request = { memberID: BigInt(`0x${one.id}`), limit: ROWS_MAX };
    const { json, countedMs } = await client.request(InsightService.top, request, options);
    const page = JSON.parse(json) as TopPage;
    return { member: one.id, atMs: performance.now(), page, countedMs };
  });
  const pages = answers.map(({ page }) => page);
  return {
    looks: answers,
    isNew: answers.some(({ countedMs }) => countedMs < COUNT_MS),
    clients: busiestClients(pages).filter(({ calls }) => calls > 0),
    prefixes: busiestPrefixes(pages).filter(({ reads, writes }) => reads + writes > 0),
    watches: busiestWatches(answers, before?.looks ?? []),
  };
}

interface Options {
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
}

/** Asks each member, or the one. Throws if none of them answers. */
async function askEach<T>(
  client: Client,
  signal: AbortSignal,
  member: string,
  ask: (member: MemberName, options: Options) => Promise<T>,
): Promise<{
  readonly members: readonly MemberName[];
  readonly answers: readonly T[];
  readonly silent: readonly string[];
}> {
  const options = { signal, timeoutMs: ASK_MS };
  const request = { linearizable: false };
  const listed = await client.request(ClusterService.memberList, request, options);
  const members = listed.members.map(({ ID, name }) => ({
    id: hexId(ID),
    name: name || hexId(ID),
  }));
  const asked = members.filter(({ id }) => member === '' || id === member);
  const answers: T[] = [];
  const faults: ClientError[] = [];
  const silent: string[] = [];
  await Promise.all(
    asked.map(async (one) => {
      try {
        answers.push(await ask(one, options));
      } catch (error) {
        const fault = error instanceof ClientError ? error : failureOf(error);
        faults.push(fault);
        silent.push(`${one.name}: ${reasonOf(fault)}`);
      }
    }),
  );
  const [fault] = faults;
  if (answers.length === 0 && fault !== undefined) throw fault;
  return { members, answers, silent: silent.toSorted() };
}
