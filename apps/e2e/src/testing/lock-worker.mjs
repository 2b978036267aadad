// Usage: node lock-worker.mjs ENDPOINTS RESOURCE
//
// Repeatedly acquires a lock and increments two counters: one in the store, by transactions that
// require the lock, and one in an external resource that checks fencing tokens. The test checks the
// printed results, and can pause the process at any point with SIGSTOP.
import { setTimeout as pause } from 'node:timers/promises';
import { Client, put } from '@conclave/client';

const [endpoints = '', resource = ''] = process.argv.slice(2);
const client = new Client({ endpoints, timeoutMs: 3_000 });
const say = (...words) => process.stdout.write(`${words.join(' ')}\n`);

for (;;) {
  try {
    await client.lock('counting', { ttl: 2 }, async ({ token, held }) => {
      say('token', token);
      // Hold the lock long enough for the test to inject a fault.
      for (let i = 0; i < 5; i++) {
        await pause(25);
        await countInStore(held);
        await countOutside(token);
      }
    });
  } catch (error) {
    say('fault', error.code ?? error);
  }
}

/**
 * Reads and writes separately, so that concurrent holders would lose increments. Continues after
 * errors, like a holder that ignores `signal`.
 */
async function countInStore(held) {
  try {
    const count = Number((await client.kv.get('count'))?.text() ?? 0);
    const { succeeded } = await client.kv.txn({
      if: [held],
      do: [put('count', String(count + 1))],
    });
    if (succeeded) say('stored', count + 1);
    else say('late');
  } catch (error) {
    say(error.outcomeUnknown ? 'unsure' : 'fault', error.code);
  }
}

async function countOutside(token) {
  const headers = { token: String(token) };
  const seen = await fetch(resource, { headers });
  if (!seen.ok) return say('refused', token);
  const body = String(Number(await seen.text()) + 1);
  const written = await fetch(resource, { method: 'PUT', headers, body });
  say(written.ok ? 'outside' : 'refused', written.ok ? body : token);
}
