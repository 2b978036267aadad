/** One of three hosts, with directories in place of its volumes. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { parse } from 'yaml';
import { writeCredentials } from '../credentials.js';
import { composeFindings } from '../host-findings.js';
import { hostVolumes, setUpHost } from '../host-setup.js';
import { type RenewalPaths, renewAll } from '../renewal.js';

export const DEPLOY = path.join(__dirname, '../../../../../../deploy');
export const INIT_FLAGS = ['--hosts', '10.0.0.1,10.0.0.2,10.0.0.3', '--image', 'conclave:1'];

export class TestHost {
  constructor(readonly directory: string) {}

  at(...names: string[]): string {
    return path.join(this.directory, ...names);
  }

  read(...names: string[]): string {
    return fs.readFileSync(this.at(...names), 'utf8');
  }

  get paths(): RenewalPaths {
    const volumes = hostVolumes(this.at('volumes'));
    return {
      pki: this.at('project/pki'),
      volumes,
      credentials: this.at('services'),
      state: this.at('state'),
    };
  }

  /** Uses the variables of the real Compose file. */
  setUp(address: string, more: Record<string, string> = {}): Promise<string> {
    fs.mkdirSync(this.at('state'), { recursive: true });
    const { services } = parse(this.read('project/compose.yml'), { merge: true });
    const fixed = Object.entries(services.setup.environment).filter(
      ([, value]) => !/\$/.test(`${value}`),
    );
    const env = {
      ...Object.fromEntries(fixed.map(([name, value]) => [name, `${value}`])),
      CONCLAVE_DATA_DIR: this.at('data'),
      CONCLAVE_DISCOVERY: /^CONCLAVE_DISCOVERY=(.*)$/m.exec(this.read('project/.env'))?.[1],
      CONCLAVE_INITIAL_ADVERTISE_PEER_URLS: `https://${address}:2380`,
      ...more,
    };
    return setUpHost(env, this.at('project'), this.at('volumes'));
  }

  credentials(target: string, ...args: string[]): Promise<string> {
    fs.mkdirSync(this.at('state'), { recursive: true });
    const natsSecret = this.at('project/secrets/nats-feed');
    return writeCredentials(args, {
      ...this.paths,
      natsSecret,
      memberData: this.at('data'),
      target: this.at(target),
      access: this.at('project/access.yml'),
    });
  }

  /** Returns the problems. */
  async renew(): Promise<string[]> {
    return (await renewAll(this.paths)).problems;
  }

  /** Returns what `doctor` reports from the host's files alone. */
  async findings(code: string): Promise<string[]> {
    const env = {
      CONCLAVECTL_DEPLOYMENT: 'compose',
      CONCLAVECTL_CACERT: this.at('project/pki/ca.crt'),
    };
    const all = await composeFindings(env, null, { state: this.at('state') });
    return all.flatMap((one) => (one.code === code ? one.what : []));
  }
}
