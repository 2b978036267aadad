/** A Compose stack in its own directory, which is operated only with the commands of the guide. */
import * as assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { codeBlocks } from '../../../../apps/e2e/src/testing/doc-blocks.js';
import { getOnNewConnection } from '../compose-withdrawal.js';
import { Project, run, until } from '../engine.js';
import { type ClientSecrets, Ledger } from '../ledger.js';

export const GUIDE = 'docs/getting-started/docker-compose.md';
/** About 30 writes per second, so that the data stays small during a long run. */
const WRITE_PAUSE_MS = 250;
/** A script that hangs fails after this time, with its output. */
const SCRIPT_MS_MAX = 15 * 60_000;
const SECOND_INTERRUPT_MS = 20_000;
const ETCDCTL = { ETCDCTL_API: '3', ETCDCTL_DIAL_TIMEOUT: '20s', ETCDCTL_COMMAND_TIMEOUT: '30s' };
export const DEFAULT_PORTS = {
  GATEWAY1_PORT: 2379,
  GATEWAY2_PORT: 2389,
  GATEWAY3_PORT: 2399,
  GATEWAY4_PORT: 2409,
  DISCOVERY_PORT: 8087,
  NATS_PORT: 4222,
};

export class Stack {
  readonly directory = fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-guide-'));
  readonly project = new Project(`conclave-guide-${process.pid}`, {}, this.directory);
  /** Replaces the guide's `app-credentials`, which may be in use on this machine. */
  readonly credentialsVolume = `${this.project.name}-app`;
  readonly ledger: Ledger;
  readonly profiles = new Set<string>();
  /** No gateway may accept these again. */
  readonly withdrawn: ClientSecrets[] = [];
  /** If set, the next script is stopped with Ctrl-C after this time, and is then run again. */
  interruptMs: number | null = null;
  /** The time of the first message. One stream continues through every upgrade and restore. */
  #feedStart: string | undefined;
  isFeedSecure = false;
  /** An address at which containers of other networks reach this machine. */
  hostAddress = '';
  #secrets: ClientSecrets | null = null;
  readonly #variables = new Map<string, string>();

  /** `ports` has an entry for each of `DEFAULT_PORTS`. */
  constructor(ports: readonly number[]) {
    fs.chmodSync(this.directory, 0o755);
    for (const [i, name] of Object.keys(DEFAULT_PORTS).entries()) this.set(name, `${ports[i]}`);
    this.set('COMPOSE_PROJECT_NAME', this.project.name);
    this.set('AWS_EC2_METADATA_DISABLED', 'true');
    // On a busy machine, the defaults make `doctor` report an outage.
    this.set('CONCLAVECTL_DIAL_TIMEOUT', '20s');
    this.set('CONCLAVECTL_COMMAND_TIMEOUT', '30s');
    const gateways = [this.address('GATEWAY1_PORT'), this.address('GATEWAY2_PORT')];
    this.ledger = new Ledger(gateways, gateways.length, WRITE_PAUSE_MS);
  }

  get isSecure(): boolean {
    return this.#secrets !== null;
  }

  address(port: keyof typeof DEFAULT_PORTS): string {
    return `127.0.0.1:${this.#variables.get(port)}`;
  }

  get(name: string): string {
    return this.#variables.get(name) ?? '';
  }

  /** Replaces the guide's addresses with those of this stack. */
  localize(text: string): string {
    for (const [name, port] of Object.entries(DEFAULT_PORTS)) {
      text = text.replaceAll(`127.0.0.1:${port}`, `127.0.0.1:${this.get(name)}`);
    }
    return text
      .replaceAll(':8087/', `:${this.get('DISCOVERY_PORT')}/`)
      .replaceAll('10.0.0.9', this.hostAddress);
  }

  /** Edits `.env`. Profiles are added to the earlier ones. */
  set(name: string, value: string): void {
    const isProfile = name === 'COMPOSE_PROFILES';
    if (isProfile && value !== '') this.profiles.add(value);
    this.#variables.set(name, isProfile ? [...this.profiles].join() : value);
    const lines = [...this.#variables].map(([key, text]) => `${key}=${text}\n`);
    fs.writeFileSync(path.join(this.directory, '.env'), lines.join(''));
  }

  /** Applies the section's block of settings with this index. */
  configure(heading: string, index = 0): void {
    const block = this.localize(codeBlocks(GUIDE, 'dotenv', heading)[index] ?? '');
    for (const [, name = '', value = ''] of block.matchAll(/^(\w+)=(.*)$/gm)) this.set(name, value);
  }

  /** Runs the section's shell block with this index, and returns its output. */
  async follow(heading: string, index = 0): Promise<string> {
    let script = this.localize(codeBlocks(GUIDE, 'sh', heading)[index] ?? '');
    script = script.replaceAll('app-credentials', this.credentialsVolume);
    // `doctor` exits with 1 if there are warnings.
    script = script.replace(/doctor$/m, '$& || test $? = 1');
    const { interruptMs } = this;
    this.interruptMs = null;
    if (interruptMs !== null) await this.#interrupt(script, interruptMs);
    return this.shell(script);
  }

  shell(script: string): Promise<string> {
    return run('sh', ['-ec', `exec 2>&1\n${script}`], {
      ...this.#shellOptions,
      timeout: SCRIPT_MS_MAX,
    });
  }

  get #shellOptions() {
    const files = { CACERT: 'ca.crt', CERT: 'user-root.crt', KEY: 'user-root.key' };
    const tls = Object.entries(files).map(([name, file]) => [`ETCDCTL_${name}`, `certs/${file}`]);
    const own = Object.entries(process.env).filter(
      ([name]) => !/^(AWS|COMPOSE|CONCLAVE|ETCD|ETCDCTL)_/.test(name),
    );
    const env = { ...Object.fromEntries([...own, ...(this.isSecure ? tls : [])]), ...ETCDCTL };
    return { cwd: this.directory, env: env as NodeJS.ProcessEnv };
  }

  async #interrupt(script: string, afterMs: number): Promise<void> {
    const options = { ...this.#shellOptions, detached: true };
    const child = spawn('sh', ['-ec', script], options);
    for (const output of [child.stdout, child.stderr]) output.resume();
    const closed = once(child, 'close').then(() => true);
    // Compose can outlast the first Ctrl-C, and exits at the third.
    for (const waitMs of [afterMs, ...Array<number>(3).fill(SECOND_INTERRUPT_MS)]) {
      if (await Promise.race([closed, sleep(waitMs, false, { ref: false })])) return;
      await run('sh', ['-c', `kill -INT -${child.pid} || true`]);
    }
    assert.ok(
      await Promise.race([closed, sleep(SCRIPT_MS_MAX, false, { ref: false })]),
      `Ctrl-C does not stop: ${script}`,
    );
  }

  etcdctl(args: string, gateway: keyof typeof DEFAULT_PORTS = 'GATEWAY1_PORT'): Promise<string> {
    const scheme = this.isSecure ? 'https' : 'http';
    return this.shell(`etcdctl --endpoints ${scheme}://${this.address(gateway)} ${args}`);
  }

  conclavectl(args: string): Promise<string> {
    return this.shell(
      `docker compose run --rm -T conclavectl ${args} 2> /dev/null || test $? -le 2`,
    );
  }

  async accepts(secrets: ClientSecrets): Promise<boolean> {
    const url = `https://${this.address('GATEWAY1_PORT')}/version`;
    return (
      (await getOnNewConnection(url, { ...secrets, ca: this.#secrets?.ca ?? secrets.ca }))
        .status === 200
    );
  }

  /** Restarts the application with the files in `certs`. */
  async useCertificates(): Promise<void> {
    const [ca, cert, key] = ['ca.crt', 'user-root.crt', 'user-root.key'].map((name) =>
      fs.readFileSync(path.join(this.directory, 'certs', name)),
    ) as [Buffer, Buffer, Buffer];
    this.#secrets = { ca, cert, key };
    await this.ledger.stop();
    this.ledger.start(this.#secrets);
  }

  /** Returns the last message of the feed for a key. Rejects if NATS does not accept the token. */
  async lastChange(token: string, key: string): Promise<string | undefined> {
    const tls = this.isFeedSecure ? { tls: { ca: String(this.#secrets?.ca) } } : {};
    const nats = await connect({ servers: this.address('NATS_PORT'), token, ...tls });
    try {
      const { streams } = await jetstreamManager(nats);
      const { state } = await streams.info('CONCLAVE');
      this.#feedStart ??= state.first_ts;
      assert.equal(state.first_ts, this.#feedStart, 'the stream was replaced');
      return (await streams.getMessage('CONCLAVE', { last_by_subj: `conclave.${key}` }))?.string();
    } finally {
      await nats.close();
    }
  }

  async checkFeed(token: string): Promise<void> {
    const value = `${Date.now()}`;
    await this.etcdctl(`put probe ${value}`);
    await until('the feed has the change', 60, async () =>
      assert.equal(await this.lastChange(token, 'probe'), value),
    );
  }
}
