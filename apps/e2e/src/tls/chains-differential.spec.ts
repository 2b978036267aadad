/**
 * Presents generated certificate chains to etcd, whose verifier is Go's, and compares the results
 * with those of a member and of the dialer that members, gateways, the CLI and the SDK share.
 *
 * TLS_SEED repeats a run, and TLS_CHAINS sets the number of random chains in the first test.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createHash } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { testSeed } from '@conclave/testkit';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { revocationList } from '../../../../libs/core/transport/sockets/src/testing/certificate-builder.js';
import {
  buildChain,
  type Chain,
  HOST,
  type Mutation,
  MUTATIONS,
  REVOKED_SERIAL,
} from '../../../../libs/core/transport/sockets/src/testing/chain-cases.js';
import {
  dialChain,
  isServed,
} from '../../../../libs/core/transport/sockets/src/testing/chain-probes.js';
import { memberAddressFlags } from '../testing/cluster/cluster.js';
import { freePorts } from '../testing/ports.js';
import { TestProcess, run, startApp, until } from '../testing/process.js';
import { PEER_ETCD } from '../testing/etcd/releases.js';

jest.setTimeout(600_000);

const SEED = process.env['TLS_SEED'] ?? String(testSeed(process.env));
const RANDOM_CHAINS = Number(process.env['TLS_CHAINS'] ?? 30);

let draws = 0;
function pick<T>(items: readonly T[]): T {
  const hash = createHash('sha256').update(`${SEED}/${draws++}`).digest();
  return items[hash.readUInt32BE() % items.length] as T;
}

// Most mutations invalidate a chain and would hide the others, so each chain has few of those.
const HARMLESS = MUTATIONS.filter(({ isAccepted }) => isAccepted);

function isComparable(mutations: readonly Mutation[]): boolean {
  const names = mutations.map(({ name }) => name).join();
  // Go ignores the signature of a trusted leaf, but OpenSSL does not send a leaf whose signature
  // algorithm is missing from the list that recent Go servers announce.
  if (names.includes('the leaf is trusted') && /SHA-|short salt/.test(names)) return false;
  // etcd does not start with a trusted certificate that Go cannot parse.
  return !(
    /trusted/.test(names) && /secp256k1|negative serial|critical key identifier/.test(names)
  );
}

/** Returns each mutation alone, followed by random combinations. */
function generateCases(randomChains: number): (readonly Mutation[])[] {
  return [
    ...MUTATIONS.map((mutation) => [mutation]),
    ...Array.from({ length: randomChains }, () => [
      pick(HARMLESS),
      pick(MUTATIONS),
      pick(HARMLESS),
      pick(HARMLESS),
    ]),
  ].filter(isComparable);
}

const directory = mkdtempSync(join(tmpdir(), 'conclave-chains-'));
const started: TestProcess[] = [];

function file(name: string, content: string | Buffer): string {
  writeFileSync(join(directory, name), content);
  return join(directory, name);
}

/** Starts a server and returns which of the clients it serves. */
async function servedBy(
  clients: readonly Chain[],
  start: (args: string[]) => TestProcess,
): Promise<boolean[]> {
  const own = buildChain('own', 'server', []);
  const [port = 0, peerPort] = await freePorts(2);
  const [clientUrl, peerUrl] = [`https://127.0.0.1:${port}`, `http://127.0.0.1:${peerPort}`];
  const dataDir = mkdtempSync(join(directory, 'data'));
  const server = start([
    ...memberAddressFlags({ name: 'm', dataDir, clientUrl, peerUrl }),
    `--initial-cluster=m=${peerUrl}`,
    `--cert-file=${file('own.crt', own.cert)}`,
    `--key-file=${file('own.key', own.key)}`,
    `--trusted-ca-file=${file('ca.crt', clients.map(({ trusted }) => trusted).join(''))}`,
    `--client-crl-file=${file('revoked.crl', revocationList([REVOKED_SERIAL]))}`,
    '--client-cert-auth',
    '--client-cert-allowed-hostname',
    HOST,
  ]);
  started.push(server);
  const isUp = (): Promise<boolean> => {
    if (server.exit !== null) throw new Error(`the server exited: ${server.output}`);
    return isServed(port, clients[0] as Chain);
  };
  await until('the server accepts the valid chain', isUp);
  const results: boolean[] = [];
  for (const chain of clients) results.push(await isServed(port, chain));
  await server.stop();
  return results;
}

afterAll(async () => {
  await Promise.all(started.map((server) => server.stop()));
  rmSync(directory, { recursive: true, force: true });
});

const withEach = sampledEach<number>(test, [RANDOM_CHAINS], [300]);

withEach(`the same chains are accepted as by etcd (%i random, TLS_SEED=${SEED})`, async (count) => {
  const cases = generateCases(count);
  const clients = cases.map((mutations, i) => buildChain(`n${i}`, 'client', mutations));
  const memberResults = await servedBy(clients, (args) => startApp('node', args));
  const dialerResults: boolean[] = [];
  for (const mutations of cases) {
    // Go verifies a server like a client with an allowed hostname, with the key usages swapped.
    const chain = buildChain('a', 'server', mutations);
    const ca = [chain.trusted || (clients[0] as Chain).trusted];
    dialerResults.push((await dialChain(chain, { ca, servername: HOST })).hasCommunicated);
  }

  const { etcd } = PEER_ETCD;
  const goMinor = Number(/go1\.(\d+)/.exec((await run(etcd, ['--version'])).stdout)?.[1]);
  expect(goMinor).toBeGreaterThanOrEqual(18);
  const expected = await servedBy(clients, (args) => new TestProcess(etcd, args));
  const differences = cases.flatMap((mutations, i) => {
    if (goMinor < 26 && mutations.some(({ needsNewGo }) => needsNewGo)) return [];
    const name = mutations.map((mutation) => mutation.name).join(' + ');
    // This dialer has no revocation list.
    const dialer = name.includes('revoked') ? expected[i] : dialerResults[i];
    const results = { etcd: expected[i], member: memberResults[i], dialer };
    return new Set(Object.values(results)).size === 1
      ? []
      : [`${name}: ${JSON.stringify(results)}`];
  });
  expect(differences).toEqual([]);
  expect(expected.filter(Boolean).length).toBeGreaterThan(cases.length / 4);
  expect(expected.filter(Boolean).length).toBeLessThan((cases.length * 3) / 4);
});
