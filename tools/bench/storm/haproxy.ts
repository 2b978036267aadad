/** HAProxy as an HTTP/2 proxy in front of a gateway. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { freePorts } from '../../../apps/e2e/src/testing/ports.js';
import { TestProcess } from '../../../apps/e2e/src/testing/process.js';
import { UsageError } from '../../command.js';
import type { Cluster } from '../cluster.js';
import { withConnections } from '../connection.js';
import { holdsWithin } from '../load.js';

const START_TIMEOUT_MS = 10_000;

export function requireHaproxy(): void {
  if (spawnSync('haproxy', ['-v']).error)
    throw new UsageError(
      '--paths haproxy needs HAProxy 2.6 or later; install it, and add `haproxy` to the PATH',
    );
}

/** Returns the URL of the proxy, which stops with the cluster. */
export async function startHaproxy(
  { harness }: Cluster,
  gatewayUrl: string,
  reuse: string,
): Promise<string> {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const file = path.join(harness.directory, 'haproxy.cfg');
  // Without maxconn, HAProxy accepts as many connections as its file descriptors allow.
  const config = `global
  nbthread 1
  fd-hard-limit 100000
listen gateway
  mode http
  http-reuse ${reuse}
  timeout connect 5s
  timeout client 1h
  timeout server 1h
  bind ${address} proto h2
  server gateway ${new URL(gatewayUrl).host} proto h2
`;
  fs.writeFileSync(file, config);
  const proxy = new TestProcess('haproxy', ['-db', '-f', file]);
  harness.started.push(proxy);
  const url = `http://${address}`;
  const isServing = (): Promise<boolean> =>
    withConnections({ urls: [url] }, 1, (at) => at(0).revision()).then(
      () => true,
      () => false,
    );
  if (await holdsWithin(START_TIMEOUT_MS, isServing)) return url;
  throw new Error(`HAProxy did not start: ${proxy.output}`);
}
