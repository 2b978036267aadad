/** The load balancer of the gateway guide. */
import { strict as assert } from 'node:assert';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { codeBlocks } from '../doc-blocks.js';
import { TestProcess, httpGet, until } from '../process.js';
import { GATEWAYS, follow } from './manual.js';
import { userTls } from './services.js';
import type { Site } from './site.js';

const SECTION = 'Terminate TLS at a load balancer';

/** Runs HAProxy during `action`. The site's addresses must be local. */
export async function withBalancer(
  site: Site,
  action: (url: string) => Promise<void>,
): Promise<void> {
  await follow(site, GATEWAYS, SECTION);
  const directory = join(site.hosts[2].root, 'root');
  const [config = ''] = codeBlocks(GATEWAYS, 'haproxy', SECTION);
  const file = join(directory, 'haproxy.cfg');
  fs.writeFileSync(file, site.url(config).replaceAll('/etc/haproxy', directory));
  const haproxy = new TestProcess('haproxy', ['-db', '-n', '100', '-f', file]);
  const url = site.url('https://10.0.0.3:443');
  try {
    await until('HAProxy listens', async () => {
      if (haproxy.exit !== null) throw new Error(haproxy.output);
      return (await httpGet(`${url}/health`, { ca: userTls(site).ca })).status !== 0;
    });
    await action(url);
    assert.doesNotMatch(haproxy.output, /is DOWN(?!.*timeout)/);
  } finally {
    await haproxy.stop();
  }
}
