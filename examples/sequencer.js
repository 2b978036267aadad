// Sequencers, as in Google's Chubby: the lock holder sends proof of its lock with each request, and the server
// validates it against the cluster.
//
//     node sequencer.js server          # listens on port 8097
//     node sequencer.js client alice    # in another terminal
//
// Unlike the server in lock-with-fencing.js, this one keeps no state, but it needs one read per request.
import http from 'node:http';
import { Client, prefix, when } from '@conclave/client';

const [role, name = 'alice'] = process.argv.slice(2);
const port = Number(process.env.PORT ?? 8097);
const client = new Client(process.env.ENDPOINTS);

if (role === 'server') serve();
else await runClient();

/**
 * Chubby's CheckSequencer. A sequencer is the holder's key plus its token, the key's create revision.
 * @param {string} lock
 * @param {string} sequencer
 */
async function isValid(lock, sequencer) {
  const [key = '', token] = sequencer.split('@');
  if (!key.startsWith(`${lock}/`)) return false;
  const exists = when(key).createRevision.is(Number(token));
  // A recovery of the cluster can bring back the key of an earlier holder.
  const isOldest = when(prefix(`${lock}/`)).createRevision.isAbove(Number(token) - 1);
  const { succeeded } = await client.kv.txn({ if: [exists, isOldest] });
  return succeeded;
}

function serve() {
  const server = http.createServer(async (request, response) => {
    const isHolder = await isValid('ledger', String(request.headers['sequencer']));
    response.statusCode = isHolder ? 200 : 403;
    response.end(isHolder ? 'written' : 'rejected: you do not hold the lock');
  });
  server.listen(port, '127.0.0.1', () => console.log('server is ready'));
}

async function runClient() {
  let sequencer = '';
  const write = async () => {
    const response = await fetch(`http://127.0.0.1:${port}/`, { headers: { sequencer } });
    console.log(`${name}: ${await response.text()}`);
  };
  await client.lock('ledger', async ({ key, token }) => {
    sequencer = `${key}@${token}`;
    await write();
  });
  // The lock has been released. This simulates a request that was delayed in the network.
  await write();
  client.close();
}
