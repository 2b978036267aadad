// Writes the time to app/heartbeat once a second. It uses the JSON API, so it needs no package; an etcd client in any
// language takes the same endpoint and files. Each request reads the files, so a renewal needs no restart.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

/** @type {(key: string, value: string) => Promise<string>} */
async function put(key, value) {
  const outgoing = request('https://conclave:2379/v3/kv/put', {
    method: 'POST',
    ca: readFileSync('/credentials/ca.crt'),
    cert: readFileSync('/credentials/user.crt'),
    key: readFileSync('/credentials/user.key'),
    signal: AbortSignal.timeout(10_000),
  });
  outgoing.end(JSON.stringify({ key: btoa(key), value: btoa(value) }));
  const [response] = await once(outgoing, 'response');
  const body = await text(response);
  if (response.statusCode !== 200) throw new Error(body);
  return JSON.parse(body).header.revision;
}

for (;;) {
  await put('app/heartbeat', new Date().toISOString()).then(
    (revision) => console.log(`wrote app/heartbeat at revision ${revision}`),
    (error) => console.error(`the write failed: ${error.message}`),
  );
  await sleep(1_000);
}
