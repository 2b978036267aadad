/** Test members with all links, on real sockets with a fake resolver. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { LookupFunction } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NO_PROBE, NO_TLS_FILES, type Probe } from '@conclave/base';
import { createCa, createCertificate } from '@conclave/certs';
import { validateHello, validateHelloResponse } from '@conclave/member';
import { Http1Server, PortListener, Tls } from '@conclave/sockets';
import { freePorts } from '@conclave/testkit/ports';
import { until } from '@conclave/testkit/until';
import type { HelloResponse, RefusalCode } from '@conclave/wire';
import { LinkServer } from '../link-server.js';
import { MemberLinks } from '../member-links.js';
import { PeerAddresses } from '../peer-addresses.js';
import { PeerLinks } from '../peer-links.js';
import { SnapshotLinks } from '../snapshot-links.js';
import { TEST_OPTIONS, identity, testPorts } from './loopback.js';

export const SOURCE = '127.0.0.1';
/** No timeout expires during a test, so a test fails if a link waits for one. */
const NEVER_MS = 600_000;
export const OPTIONS = {
  ...TEST_OPTIONS,
  handshakeMs: NEVER_MS,
  connectMs: NEVER_MS,
  livenessMs: NEVER_MS,
  fallbackMs: 10,
  failingMs: 0,
};
const IGNORED = { message() {}, drained() {}, closed() {} };

/** A name without a record does not resolve, and the lookup of `'no response'` never ends. */
export const records = new Map<string, string>();
export const lookup: LookupFunction = (host, _options, done) => {
  const address = records.get(host);
  if (address === undefined) setImmediate(() => done(new Error(`ENOTFOUND ${host}`), []));
  else if (address !== 'no response') setImmediate(() => done(null, [{ address, family: 4 }]));
};

export const cleanups: (() => unknown)[] = [];
export async function cleanUp(): Promise<void> {
  for (const clean of cleanups.splice(0).reverse()) await clean();
  records.clear();
}

interface Placement {
  readonly host?: string;
  readonly address?: string;
  readonly port?: number;
  readonly tls?: Tls;
  readonly fallbackHost?: string;
  readonly options?: Partial<typeof OPTIONS>;
}

/** Starts a member whose DNS record is correct. */
export async function startMember(id: bigint, placement: Placement = {}) {
  const { host = `m${id}.test`, address = SOURCE, tls = null } = placement;
  const port = placement.port ?? ((await freePorts(1))[0] as number);
  const scheme = tls === null ? 'http' : 'https';
  const url = `${scheme}://${host}:${port}`;
  const self = { ...identity(id), peerURLs: [url] };
  const options = { ...OPTIONS, ...placement.options };
  const known = { state: 'member', incarnation: null } as const;
  const [refusals, errors] = [[] as RefusalCode[], [] as string[]];
  const probe: Probe = {
    ...NO_PROBE,
    log: (_level, _text, fields) => void errors.push(String(fields?.['error'])),
  };
  const ports = {
    ...testPorts(),
    probe,
    tls,
    lookup,
    fallbackHost: placement.fallbackHost ?? '',
    addresses: new PeerAddresses(testPorts().clock),
    identity: () => self,
    slotOf: Number,
    validateHelloResponse: (response: HelloResponse, to: bigint) =>
      validateHelloResponse(response, to, self, known),
  };
  const peers = new PeerLinks(options, ports, {
    messages() {},
    receiving() {},
    releaseSeen() {},
    unreachable() {},
    closed() {},
    connected() {},
    refused: (_to, code) => refusals.push(code),
  });
  const calls = new MemberLinks(options, ports);
  const snapshots = new SnapshotLinks(options, ports, () => {
    throw new Error('snapshot streams are accepted and ignored');
  });
  const server = new LinkServer(options, {
    ...ports,
    admit: (hello, path, done) => done(validateHello(hello, self, path, () => known)),
    accepted: (socket, hello, path) => (path === '/raft' ? peers.accepted(socket, hello) : IGNORED),
  });
  const http = new Http1Server({
    handler: (_request, response) => void response.end(),
    upgrade: (request, socket, head) =>
      peers.handleUpgrade(request, socket, head) || server.handleUpgrade(request, socket, head),
  });
  const protocols = { http1: http.accept.bind(http), http2: null };
  const listener = new PortListener({ protocols, tls });
  await listener.listen(`${scheme}://${address}:${port}`);
  records.set(host, address);
  cleanups.push(() => {
    for (const part of [peers, calls, snapshots, server]) part.close('the test is over');
    listener.close();
    http.shutdown(0, () => undefined);
  });
  return {
    id,
    url,
    peerURLs: self.peerURLs,
    host,
    port,
    peers,
    calls,
    snapshots,
    listener,
    refusals,
    errors,
    ...ports,
  };
}
export type Member = Awaited<ReturnType<typeof startMember>>;

export function link(from: Member, to: Member): Promise<void> {
  from.peers.setPeer(to.id, '', [to.url]);
  return until(() => from.peers.isConnected(to.id));
}

/** Waits until the Raft, call and snapshot links are all established. */
export async function reaches(from: Member, to: Member): Promise<void> {
  await link(from, to);
  from.calls.setMember(to.id, [to.url]);
  await until(() => from.calls.channel(to.id) !== null);
  await openSnapshot(from, to);
}

export function openSnapshot(from: Member, to: Member): Promise<void> {
  return new Promise((opened, closed) => {
    from.snapshots.open(to.id, [to.url], { opened, closed, ack() {}, drained() {} });
  });
}

/** Returns a function that creates the mutual TLS settings for a host. */
export async function newAuthority(): Promise<(host: string) => Promise<Tls>> {
  const directory = mkdtempSync(join(tmpdir(), 'peer-links-'));
  cleanups.push(() => rmSync(directory, { recursive: true }));
  const write = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  const subject = { commonName: 'ca', organization: 'test' };
  const ca = await createCa(subject, 2);
  const trustedCaFile = write('ca.crt', ca.certificate);
  return async (host) => {
    const spec = { hosts: [host], isServer: true, isClient: true, days: 1 };
    const pair = await createCertificate(
      { ...spec, subject: { ...subject, commonName: host } },
      ca,
    );
    const certFile = write(`${host}.crt`, pair.certificate);
    const keyFile = write(`${host}.key`, pair.key);
    return new Tls({ ...NO_TLS_FILES, certFile, keyFile, trustedCaFile });
  };
}
