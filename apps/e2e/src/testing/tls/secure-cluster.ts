/** Members and a gateway that use TLS for clients and peers, with certificates from one CA. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type CertificatePair, createCa, createCertificate, writePair } from '@conclave/certs';
import { SEGMENT_FLAGS, STABLE_LEADER, etcdctl, memberAddressFlags } from '../cluster/cluster.js';
import { freePorts } from '../ports.js';
import { type CommandResult, type TestProcess, startApp, until } from '../process.js';

export interface SecureMember {
  readonly name: string;
  readonly dataDir: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  process: TestProcess;
}

export interface Files {
  readonly certFile: string;
  readonly keyFile: string;
}

export class SecureCluster {
  readonly directory = mkdtempSync(join(tmpdir(), 'conclave-secure-'));
  readonly members: SecureMember[] = [];
  readonly started: TestProcess[] = [];
  readonly caFile = join(this.directory, 'ca.crt');
  gatewayUrl = '';
  #authority: CertificatePair = { certificate: '', key: '' };

  readonly #flags: readonly string[];
  readonly #memberFlags: readonly string[];

  private constructor(flags: readonly string[], memberFlags: readonly string[]) {
    this.#memberFlags = memberFlags;
    this.#flags = flags;
  }

  /** `flags` are passed to every member and the gateway, in addition to the certificate flags. */
  static async start(
    flags: readonly string[] = [],
    memberFlags: readonly string[] = [],
    members = 3,
  ): Promise<SecureCluster> {
    const cluster = new SecureCluster(flags, memberFlags);
    cluster.#authority = await createCa(subject('authority'), 2);
    writeFileSync(cluster.caFile, cluster.#authority.certificate);
    const ports = await freePorts(2 * members + 1);
    const url = (): string => `https://127.0.0.1:${ports.shift()}`;
    for (let i = 1; i <= members; i++) {
      const name = `m${i}`;
      await cluster.certify(name);
      const place = { name, dataDir: join(cluster.directory, name, 'data') };
      const member = { ...place, clientUrl: url(), peerUrl: url() } as SecureMember;
      cluster.members.push(member);
    }
    await cluster.certify('client');
    await cluster.certify('g1');
    for (const member of cluster.members) cluster.startMember(member);
    cluster.gatewayUrl = url();
    const gateway = cluster.startGateway('g1', cluster.gatewayUrl, cluster.flagsOf('g1'));
    const all = [...cluster.members.map((member) => member.process), gateway];
    await until('all serve', () => all.every(isReady), 60_000).catch(async (error: Error) => {
      const words = all.map(({ output }) => output.slice(-1_500)).join('\n\n');
      await cluster.stop();
      throw new Error(`${error.message}: ${words}`);
    });
    return cluster;
  }

  files(name: string): Files {
    const file = join(this.directory, name, 'own');
    return { certFile: `${file}.crt`, keyFile: `${file}.key` };
  }

  /** Issues or replaces the certificate of `name`. */
  async certify(name: string, authority = this.#authority): Promise<void> {
    const pair = await createCertificate(
      { subject: subject(name), hosts: ['127.0.0.1'], isServer: true, isClient: true, days: 2 },
      authority,
    );
    mkdirSync(join(this.directory, name), { recursive: true });
    writePair(this.files(name), pair);
  }

  /** Returns TLS flags that use the same certificate for clients and peers. */
  flagsOf(name: string): string[] {
    const { certFile, keyFile } = this.files(name);
    const files = ['', 'peer-'].flatMap((kind) => [
      `--${kind}cert-file`,
      certFile,
      `--${kind}key-file`,
      keyFile,
      `--${kind}trusted-ca-file`,
      this.caFile,
    ]);
    return [...files, ...this.#flags];
  }

  startMember(member: SecureMember): void {
    const initial = this.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
    const flags = [
      ...memberAddressFlags(member),
      `--initial-cluster=${initial}`,
      STABLE_LEADER,
      ...SEGMENT_FLAGS,
      ...this.#memberFlags,
    ];
    member.process = startApp('node', [...flags, ...this.flagsOf(member.name)]);
    this.started.push(member.process);
  }

  startGateway(name: string, url: string, flags: readonly string[]): TestProcess {
    const endpoints = this.members.map(({ peerUrl }) => peerUrl).join(',');
    const place = ['--name', name, '--listen-client-urls', url, '--endpoints', endpoints];
    const started = startApp('gateway', [...place, ...flags]);
    this.started.push(started);
    return started;
  }

  /** Runs etcdctl with the certificate of `name`. */
  etcdctl(url: string, args: readonly string[], name = 'client'): Promise<CommandResult> {
    const { certFile, keyFile } = this.files(name);
    return etcdctl(url, ['--cacert', this.caFile, '--cert', certFile, '--key', keyFile, ...args]);
  }

  async stop(): Promise<void> {
    await Promise.all(this.started.map((process) => process.stop('SIGKILL')));
    rmSync(this.directory, { recursive: true, force: true });
  }
}

export function isReady(process: TestProcess): boolean {
  return process.output.includes('ready to serve client requests');
}

function subject(commonName: string): { commonName: string; organization: string } {
  return { commonName, organization: 'test' };
}
