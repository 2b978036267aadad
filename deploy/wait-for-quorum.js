// Runs in a member's container, and waits until the other members have a quorum without that member.
//
//   node -e "$(cat wait-for-quorum.js)" [NAME PEER_URL [HOST:PORT [SERVICE]]]
//
// Exits with status 0 if the member may stop, and with status 1 if no member is ready or the member list is
// unavailable, or after $QUORUM_WAIT_S seconds. It is passed as text, and may run in the image of the previous release.
//
// With HOST:PORT, it listens there while it runs, and treats a member that does the same as stopping. Of two such
// members, the first by name stops and the second waits. If all are stopping, the cluster is being shut down.
// The same is true if the DNS name SERVICE no longer exists, which also makes the other members' names disappear.
const { lookup } = require('node:dns/promises');
const { readFileSync } = require('node:fs');
const net = require('node:net');
const { setTimeout: sleep } = require('node:timers/promises');

/** @typedef {{ name: string, peerURLs?: string[], clientURLs: string[], isLearner?: boolean }} Member */
/** @typedef {{ action: 'stop' | 'wait' | 'fail', reason: string }} Verdict */

const POLL_MS = 500;
const TIMEOUT_MS = 3000;
/** How many consecutive checks must agree. */
const CHECKS = { stop: 2, wait: Infinity, fail: 5 };
/** No member is ready during an election, so a failure must also last this long. */
const FAILURE_MS = 15_000;
/** A smaller cluster never has a quorum without one of its members. */
const MEMBERS_MIN = 3;

const { env } = process;
const [
  self = env.CONCLAVE_NAME,
  peerUrl = env.CONCLAVE_INITIAL_ADVERTISE_PEER_URLS,
  stopAddress,
  service,
] = process.argv.slice(1);
const stopUrl = stopAddress === undefined ? null : new URL(`tcp://${stopAddress}`);

/** @param {'CACERT' | 'CERT' | 'KEY'} name */
function tlsFile(name) {
  const file = env[`CONCLAVECTL_${name}`] ?? env[`ETCDCTL_${name}`];
  return file ? readFileSync(file) : undefined;
}

/** @type {(url: string) => Promise<{ status: number, body: string }>} */
async function get(url) {
  const tls = { ca: tlsFile('CACERT'), cert: tlsFile('CERT'), key: tlsFile('KEY') };
  const options = { ...tls, agent: false, signal: AbortSignal.timeout(TIMEOUT_MS) };
  const http = require(url.startsWith('https:') ? 'node:https' : 'node:http');
  const response = await new Promise((resolve, reject) => {
    http.get(url, options, resolve).on('error', reject);
  });
  return { status: response.statusCode, body: Buffer.concat(await response.toArray()).toString() };
}

/** Readiness includes a linearizable read, so the member has caught up. @param {Member} member */
async function isReady({ clientURLs }) {
  return (await get(`${clientURLs[0]}/readyz`).catch(() => null))?.status === 200;
}

/** @type {(member: Member) => Promise<boolean>} */
async function isStopping({ clientURLs }) {
  if (stopUrl === null) return false;
  const host = new URL(clientURLs[0]).hostname.replace(/^\[|\]$/g, '');
  const socket = net.connect({ host, port: Number(stopUrl.port), timeout: TIMEOUT_MS });
  return new Promise((resolve) => {
    socket.on('connect', () => resolve(true));
    socket.on('error', () => resolve(false)).on('timeout', () => resolve(false));
  }).finally(() => socket.destroy());
}

/** An unreachable DNS server causes a different error. */
async function isServiceDeleted() {
  if (service === undefined) return false;
  return (await lookup(service).catch((error) => error.code)) === 'ENOTFOUND';
}

/** Returns no members if this one is not running, is waiting to join or was removed. */
async function listMembers() {
  const { status, body } = await get(`${peerUrl}/members`).catch((error) => {
    if (error.code === 'ECONNREFUSED') return { status: 503, body: '' };
    throw error;
  });
  return /** @type {Member[]} */ (status === 503 ? [] : JSON.parse(body));
}

/** @returns {Promise<Verdict>} */
async function check() {
  const members = await listMembers();
  const voters = members.filter(({ isLearner }) => !isLearner);
  // The setting that is about to be applied may be the name.
  const own = members.find(({ peerURLs }) => peerURLs?.includes(peerUrl))?.name ?? self;
  if (!voters.some(({ name }) => name === own)) {
    return {
      action: 'stop',
      reason: members.length > 0 ? 'it does not vote' : 'it does not serve',
    };
  }
  if (members.length < MEMBERS_MIN) {
    return { action: 'stop', reason: `a cluster of ${members.length} cannot avoid an outage` };
  }
  const states = await Promise.all(
    voters.map(async (member) => {
      const ready = await isReady(member);
      return { name: member.name, ready, stopping: ready && (await isStopping(member)) };
    }),
  );
  if (!states.some(({ ready }) => ready)) return { action: 'fail', reason: 'no member is ready' };
  const others = states.filter(({ name }) => name !== own);
  const missing = others.filter(({ name, ready, stopping }) => !ready || (stopping && name < own));
  if (others.length - missing.length > voters.length / 2) {
    return { action: 'stop', reason: 'the other members have a quorum' };
  }
  const running = others.filter(({ ready }) => ready);
  if (running.length > 0 && running.every(({ stopping }) => stopping)) {
    return { action: 'stop', reason: 'all members are stopping' };
  }
  if (await isServiceDeleted()) return { action: 'stop', reason: 'its Service was deleted' };
  const names = missing.map(({ name }) => name || 'an unstarted member').join(', ');
  return { action: 'wait', reason: `waiting for ${names || 'a learner to be promoted'}` };
}

async function main() {
  if (stopUrl !== null) {
    const server = net.createServer((socket) => socket.destroy());
    server.on('error', (error) => console.error(error.message));
    // As for a member, 0.0.0.0 includes IPv6, which Node.js serves if it is given no host.
    const host = stopUrl.hostname === '0.0.0.0' ? undefined : stopUrl.hostname;
    server.listen(Number(stopUrl.port), host);
  }
  const prefixes = { stop: 'may stop', wait: 'is needed for quorum', fail: 'cannot check quorum' };
  for (let last = null, count = 0, sinceMs = 0; ; await sleep(POLL_MS)) {
    const verdict = await check().catch((error) => ({ action: 'fail', reason: error.message }));
    count = verdict.action === last?.action ? count + 1 : 1;
    if (count === 1) sinceMs = performance.now();
    const isBrief = verdict.action === 'fail' && performance.now() - sinceMs < FAILURE_MS;
    const isFinal = count >= CHECKS[verdict.action] && !isBrief;
    if (isFinal || (verdict.action === 'wait' && verdict.reason !== last?.reason)) {
      console.error(`${self} ${prefixes[verdict.action]}: ${verdict.reason}`);
    }
    if (isFinal) process.exit(verdict.action === 'stop' ? 0 : 1);
    if (process.uptime() > (Number(env.QUORUM_WAIT_S) || Infinity)) process.exit(1);
    last = verdict;
  }
}

void main();
