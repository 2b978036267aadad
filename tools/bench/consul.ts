/** One Consul server from conda-forge, which syncs its log to disk. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { freePorts } from '../../apps/e2e/src/testing/ports.js';
import { TestProcess, until } from '../../apps/e2e/src/testing/process.js';
import { createCondaPrefix } from '../ci/prerequisites.js';
import { ROOT } from '../workspace/files.js';

/** The newest build on conda-forge. */
const VERSION = '1.7.3';
const PREFIX = path.join(ROOT, '.nx/consul');
export const CONSUL = `Consul ${VERSION}`;

export interface ConsulSecurity {
  /** Has `ca.crt`, `shared.crt` and `shared.key`. */
  readonly certificates: string;
  readonly token: string;
}

export interface Consul {
  readonly url: string;
  readonly pid: number;
}

function secured({ certificates, token }: ConsulSecurity): object {
  return {
    ca_file: path.join(certificates, 'ca.crt'),
    cert_file: path.join(certificates, 'shared.crt'),
    key_file: path.join(certificates, 'shared.key'),
    verify_incoming_https: true,
    acl: { enabled: true, default_policy: 'deny', tokens: { master: token, agent: token } },
  };
}

export async function withConsul<T>(
  parentDirectory: string,
  security: ConsulSecurity | null,
  work: (consul: Consul) => Promise<T>,
): Promise<T> {
  if (!createCondaPrefix(PREFIX, [`consul=${VERSION}`]))
    throw new Error(`cannot install ${CONSUL} with micromamba`);
  const directory = fs.mkdtempSync(path.join(parentDirectory, 'consul-'));
  const [port, server, lan] = await freePorts(3);
  const scheme = security ? 'https' : 'http';
  const config = {
    server: true,
    bootstrap: true,
    bind_addr: '127.0.0.1',
    data_dir: path.join(directory, 'data'),
    disable_update_check: true,
    limits: { http_max_conns_per_client: 10_000 },
    performance: { raft_multiplier: 1 },
    ports: { dns: -1, serf_wan: -1, http: -1, server, serf_lan: lan, [scheme]: port },
    ...(security && secured(security)),
  };
  const file = path.join(directory, 'config.json');
  fs.writeFileSync(file, JSON.stringify(config));
  const consul = new TestProcess(path.join(PREFIX, 'bin/consul'), ['agent', '-config-file', file]);
  const kill = (): void => consul.kill('SIGKILL');
  process.once('exit', kill);
  try {
    await until('Consul serves', () => consul.output.includes('Synced node info') || !!consul.exit);
    if (consul.exit) throw new Error(`Consul has exited: ${consul.output}`);
    return await work({ url: `${scheme}://127.0.0.1:${port}`, pid: consul.pid });
  } finally {
    process.off('exit', kill);
    await consul.stop();
    fs.rmSync(directory, { recursive: true });
  }
}
