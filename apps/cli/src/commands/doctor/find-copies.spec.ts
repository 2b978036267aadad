import { once } from 'node:events';
import { type Server, createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { findCopies, rejectionNote } from './find-copies.js';

/** The response of a client port with authentication, which withholds the directory. */
const WITHHELD = JSON.stringify({
  type: 'member',
  name: 'n1',
  hasLeader: false,
  clusterId: '1',
  memberId: '1',
  dataDir: '',
  lastIndex: 1,
  lastTerm: 1,
  commitIndex: 1,
  epochs: [],
  members: [],
  hasForceRecord: false,
});

const servers: Server[] = [];
afterEach(() => {
  for (const server of servers.splice(0)) server.close();
});

async function serve(status: number, body: string): Promise<string> {
  const server = createServer((_, response) => response.writeHead(status).end(body));
  servers.push(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function notesFor(endpoints: string[], peerURLs: string[]): Promise<readonly string[]> {
  const timeouts = { commandTimeoutMs: 1_000, dialTimeoutMs: 1_000 };
  const connection = { endpoints, ...timeouts, tls: null, login: null };
  const sources = { connection, peerConnection: connection, peerURLs, dataDirs: [], archive: null };
  return (await findCopies(sources, [])).notes;
}

test('--peer-urls is suggested only if it is not set, and a rejection has its reason', async () => {
  const client = await serve(200, WITHHELD);
  const peer = await serve(403, 'not allowed\n');
  expect(await notesFor([client], [])).toEqual([
    expect.stringMatching(/add --peer-urls .*--peer-key\)$/),
  ]);
  expect(await notesFor([client], [peer])).toEqual([
    expect.stringContaining('check that --peer-urls lists every running member'),
    `${peer} rejected the request: not allowed`,
  ]);
});

test('a note does not refer to placeholders, because the plan may have none', async () => {
  const [note] = await notesFor([await serve(200, WITHHELD)], []);
  expect(note).toMatch(/addresses and directories; to include them, add --peer-urls URLS/);
});

test('a refused connection gets no TLS advice', async () => {
  const url = await serve(200, '');
  await new Promise((resolve) => servers.pop()?.close(resolve));
  expect(await notesFor([], [url])).toEqual([
    `cannot connect to ${url} (ECONNREFUSED); check the URL, and that the member is running`,
  ]);
});

test('the advice for a rejection depends on TLS, and not on the wording of the reason', () => {
  expect(rejectionNote('https://a:2380', 'not allowed')).toMatch(
    /allowed; pass a member's certificate with --peer-cert and --peer-key$/,
  );
  expect(rejectionNote('http://a:2380', 'no certificate')).toMatch(/: no certificate$/);
});
