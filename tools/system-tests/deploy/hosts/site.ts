/** The hosts of one test, which follow the commands of the guide, and an application that uses them. */
import * as assert from 'node:assert/strict';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import type { Random } from '@conclave/base';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { codeBlocks } from '../../../../apps/e2e/src/testing/doc-blocks.js';
import { getOnNewConnection } from '../compose-withdrawal.js';
import { ROOT } from '../../../workspace/files.js';
import { until } from '../engine.js';
import { type ClientSecrets, Ledger } from '../ledger.js';
import { Host, OPERATOR_UID } from './host.js';

export const GUIDE = 'docs/getting-started/three-hosts.md';
const WRITE_PAUSE_MS = 3_000;
export const UPDATE = 'Change a setting or upgrade';
/** The findings of `doctor` that a busy machine does not explain. */
const UNEXPECTED =
  /^(critical|\w+ (hosts-differ|host-service-failing|check-failed|certificate-ends|gateways-missing))/m;

export class Site {
  readonly folder = fs.mkdtempSync(path.join(os.tmpdir(), 'hosts-'));
  readonly images = path.join(this.folder, 'images.tar');
  /** The operator's own copy of the directory. */
  readonly original = path.join(this.folder, 'conclave');
  readonly all: Host[] = [];
  /** The hosts that belong to the cluster. */
  hosts: Host[] = [];
  ledger = new Ledger([], 1);
  copiesCaKey = true;
  /** No server may accept these again. */
  readonly withdrawn: ClientSecrets[] = [];
  readonly cleanups: (() => unknown)[] = [];

  constructor(
    public image: string,
    readonly random: Random,
  ) {
    fs.chownSync(this.folder, OPERATOR_UID, OPERATOR_UID);
    fs.chmodSync(this.folder, 0o755);
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.random.uint32() % choices.length] as T;
  }

  async createHost(number: number): Promise<Host> {
    const host = new Host(this.folder, number);
    this.all.push(host);
    await host.create(this.images);
    return host;
  }

  /** Returns a shell block of the guide. */
  script(heading: string, index = 0): string {
    const block = codeBlocks(GUIDE, 'sh', heading)[index];
    assert.ok(block, `"${heading}" has no block ${index}`);
    return block.replaceAll('REGISTRY/conclave:VERSION', this.image);
  }

  async followOnAll(heading: string, index = 0, edit = (script: string) => script): Promise<void> {
    for (const host of this.hosts) await host.shell(edit(this.script(heading, index)));
  }

  onWorkstation(script: string): Promise<string> {
    return (this.hosts[0] as Host).shell(script, this.folder);
  }

  async copyTo(host: Host): Promise<void> {
    const excluded = this.copiesCaKey ? '' : '--exclude ca.key';
    await host.shell(`tar -C ${this.folder} ${excluded} -c conclave | tar -x --overwrite`, '.');
  }

  editEnv(edit: (text: string) => string): void {
    const file = path.join(this.original, '.env');
    fs.writeFileSync(file, edit(fs.readFileSync(file, 'utf8')));
  }

  read(name: string): Buffer {
    return fs.readFileSync(path.join(this.original, name));
  }

  /** Starts the application, or restarts it with the current hosts as its endpoints. */
  async startApplication(): Promise<void> {
    const [ca, cert, key] = ['ca.crt', 'user-root.crt', 'user-root.key'].map((name) =>
      this.read(`pki/${name}`),
    ) as [Buffer, Buffer, Buffer];
    await this.ledger.stop();
    const endpoints = this.hosts.map(({ address }) => `https://${address}:2379`);
    this.ledger = this.ledger.movedTo(endpoints, WRITE_PAUSE_MS);
    this.ledger.start({ ca, cert, key });
  }

  async startService(host: Host): Promise<void> {
    await host.shell(this.script('Connect a service'));
    await host.asRoot(`cp -R ${path.join(ROOT, 'examples/compose-service')} .`, '.');
    await host.shell(this.script('Connect a service', 1), 'compose-service');
    await this.expectServiceWrites(host);
  }

  /** The restart closes a connection that an expired or revoked certificate had opened. */
  async expectServiceWrites(host: Host): Promise<void> {
    await host.shell('docker compose up -d --force-recreate', 'compose-service');
    await until('the service writes', 300, async () =>
      assert.match(
        await host.shell('docker compose logs --tail 1', 'compose-service'),
        /wrote app/,
      ),
    );
  }

  servers(): string[] {
    return this.hosts.flatMap(({ address }) => [`${address}:2378`, `${address}:2379`]);
  }

  /** Returns the gateways and members at which a new connection can read the application's keys. */
  async portsAccepting(secrets: ClientSecrets): Promise<string[]> {
    const ports = this.servers();
    const tls = { ...secrets, ca: this.read('pki/ca.crt') };
    const pages = await Promise.all(
      ports.map((port) => getOnNewConnection(`https://${port}/api/keys/app/heartbeat`, tls)),
    );
    return ports.filter((_, at) => [200, 404].includes(pages[at]?.status ?? 0));
  }

  async checkWithdrawn(): Promise<void> {
    for (const secrets of this.withdrawn) assert.deepEqual(await this.portsAccepting(secrets), []);
  }

  async expectFinding(finding: RegExp, hosts = this.hosts): Promise<void> {
    const reports = (host: Host) =>
      until(`doctor reports the problem at ${host.address}`, 120, async () =>
        assert.match(await host.conclavectl('doctor || true'), finding),
      );
    await Promise.all(hosts.map(reports));
  }

  /** Throws unless each host has a voting member, no write is lost, and the feed has three replicas. */
  async checkWhole(): Promise<void> {
    const [first] = this.hosts as [Host];
    const expected = this.hosts.map(({ address }) => `https://${address}:2380`).sort();
    await until('every host has a voting member', 180, async () => {
      const lines = (await first.conclavectl('member list')).split('\n');
      const voters = lines.filter((line) => /, started, .*false$/.test(line));
      assert.deepEqual(voters.map((line) => line.split(', ')[3]).sort(), expected);
      assert.equal(lines.length, expected.length);
    });
    await this.ledger.more(20, 300);
    await until('all acknowledged writes are readable', 60, () => this.ledger.check());
    const value = `${Date.now()}`;
    await first.conclavectl(`put probe ${value}`);
    await until('the feed has the change', 180, () => this.#checkFeed(value));
    await this.checkWithdrawn();
  }

  async checkNoFinding(host: Host): Promise<void> {
    await until(`doctor finds no problem at ${host.address}`, 120, async () =>
      assert.doesNotMatch(await host.conclavectl('doctor || test $? = 1'), UNEXPECTED),
    );
  }

  async #checkFeed(value: string): Promise<void> {
    const nats = await connect({
      servers: `${this.hosts.at(-1)?.address}:4222`,
      user: 'feed',
      pass: String(this.read('secrets/nats-feed')).trim(),
      tls: { ca: String(this.read('pki/ca.crt')) },
    });
    try {
      const { streams } = await jetstreamManager(nats);
      const message = await streams.getMessage('CONCLAVE', { last_by_subj: 'conclave.probe' });
      assert.equal(message?.string(), value);
      const { cluster } = await streams.info('CONCLAVE');
      assert.equal(
        cluster?.replicas?.filter(({ current }) => current).length,
        2,
        JSON.stringify(cluster),
      );
    } finally {
      await nats.close();
    }
  }
}
