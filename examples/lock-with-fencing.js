// Fencing tokens: the storage service checks the lock's token, so a paused holder cannot overwrite newer data.
//
//     node lock-with-fencing.js storage         # listens on port 8099
//     node lock-with-fencing.js write first     # in another terminal: writes 10 times per second
//     node lock-with-fencing.js write second    # in a third terminal: waits for the lock
//
// Suspend the first writer (Ctrl-Z) for more than 5 seconds, and the second acquires the lock. Resume the
// first (`fg`): it writes as if it still held the lock, and the storage service rejects its stale token.
import http from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@conclave/client';

const [role, name = 'writer'] = process.argv.slice(2);
const port = Number(process.env.PORT ?? 8099);

if (role === 'storage') serve();
else await write();

/** The storage service records the highest token that it has seen and rejects lower ones. */
function serve() {
  let highest = 0;
  const server = http.createServer((request, response) => {
    const token = Number(request.headers['fencing-token']);
    if (token >= highest) highest = token;
    else response.statusCode = 409;
    // Disable keep-alive, or a resumed writer would reuse a connection that has timed out.
    response.setHeader('connection', 'close');
    console.log(`${request.headers['writer']}, token ${token}: ${response.statusCode}`);
    response.end();
  });
  server.listen(port, '127.0.0.1', () => console.log('storage is ready'));
}

async function write() {
  const client = new Client(process.env.ENDPOINTS);
  await client.lock('document', { ttl: 5 }, async ({ token }) => {
    console.log(`${name} acquired the lock, token ${token}`);
    for (;;) {
      const headers = { 'fencing-token': String(token), writer: name };
      const response = await fetch(`http://127.0.0.1:${port}/`, { method: 'PUT', headers });
      if (!response.ok) break;
      await sleep(100);
    }
    console.log(`${name} was rejected: another writer holds the lock`);
  });
  client.close();
}
