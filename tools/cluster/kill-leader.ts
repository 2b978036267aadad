/** `npm run kill-leader`: shows what a client of the other members sees when the leader crashes. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeUtf8 } from '@conclave/base';
import { KvService } from '@conclave/wire';
import { Connection } from '../bench/connection.js';
import { defineCommand, exitAfter, messageOf } from '../command.js';
import { readJson } from '../workspace/files.js';

/** An entry of `members` in cluster.json. */
interface Listed {
  readonly name: string;
  readonly pid: number;
  readonly clientUrl: string;
}

const KEY = encodeUtf8('kill-leader');
const INTERVAL_MS = 10;
const BEFORE_MS = 1_000;
const AFTER_MS = 2_000;

function readMembers(data: string): Listed[] {
  if (!fs.existsSync(path.join(data, 'cluster.json'))) {
    throw new Error(`no cluster is ready in ${data}; start one with npm run cluster`);
  }
  const { members } = readJson<{ members: Listed[] }>(data, 'cluster.json');
  if (members.length < 3 || members.some(({ clientUrl }) => clientUrl.startsWith('https:'))) {
    throw new Error('the cluster must have at least 3 members, and run without --tls');
  }
  return members;
}

async function killLeader(data: string): Promise<void> {
  const members = readMembers(data).map((one) => ({ ...one, to: new Connection(one.clientUrl) }));
  const statuses = await Promise.all(members.map(({ to }) => to.status()));
  const leader = members[statuses.findIndex(({ isLeader }) => isLeader)];
  if (leader === undefined) throw new Error('no member is the leader; try again');
  const followers = members.filter((member) => member !== leader);
  const names = followers.map(({ name }) => name).join(' and ');
  console.log(`Sending 100 writes and 100 reads per second to ${names}, without retries`);

  const requests: Promise<unknown>[] = [];
  const errors: string[] = [];
  let slowestMs = 0;
  const track = async (request: Promise<unknown>): Promise<void> => {
    const startMs = performance.now();
    await request.catch((error: unknown) => errors.push(messageOf(error)));
    slowestMs = Math.max(slowestMs, performance.now() - startMs);
  };
  const load = setInterval(() => {
    const { to } = followers[(requests.length / 2) % followers.length]!;
    requests.push(track(to.call(KvService.put, { key: KEY })));
    requests.push(track(to.call(KvService.range, { key: KEY })));
  }, INTERVAL_MS);
  await sleep(BEFORE_MS);
  slowestMs = 0;
  process.kill(leader.pid, 'SIGKILL');
  console.log(`Killed the leader, ${leader.name}, with SIGKILL`);
  await sleep(AFTER_MS);
  clearInterval(load);
  await Promise.all(requests);
  const pause = `${Math.round(slowestMs)} ms`;
  console.log(`${requests.length} requests, ${errors.length} errors, longest pause ${pause}`);
  for (const error of new Set(errors)) console.log(`  ${error}`);
}

const command = defineCommand(
  'Kills the leader of `npm run cluster`, while it sends requests to the other members',
  { data: ['cluster-data', 'The data directory of the cluster'] },
  ({ data }) => killLeader(data),
);
exitAfter(command.run('npm run kill-leader --', process.argv.slice(2)));
