/** Runs discovery services, and members that bootstrap through them, as processes on free ports. */
import { mkdtempSync, rmSync } from 'node:fs';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SEGMENT_FLAGS, memberAddressFlags } from '../cluster/cluster.js';
import { freePorts } from '../ports.js';
import {
  type HttpServerProcess,
  type Release,
  TestProcess,
  bundle,
  healthy,
  startApp,
} from '../process.js';

export interface DiscoveryResponse {
  readonly status: number;
  readonly body: string;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
}

/** Sends one HTTP request. The status is 0 if the connection fails. */
export function http(
  method: string,
  url: string,
  body = '',
  type = 'application/x-www-form-urlencoded',
  more: Readonly<Record<string, string>> = {},
): Promise<DiscoveryResponse> {
  return new Promise((resolve) => {
    const none = { status: 0, body: '', headers: {} };
    const length = Buffer.byteLength(body);
    const headers = { 'content-type': type, 'content-length': length, ...more };
    const outgoing = request(url, { method, headers, agent: false }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
      response.on('error', () => resolve(none));
      response.on('end', () => {
        resolve({ status: response.statusCode ?? 0, body: text, headers: response.headers });
      });
    });
    outgoing.on('error', () => resolve(none));
    outgoing.end(body);
  });
}

export interface JoiningMember extends HttpServerProcess {
  readonly peerUrl: string;
  process: TestProcess;
}

export type MemberKind = 'etcd' | 'conclave' | `node-${Release}`;

/** Owns a temporary directory and the processes of one test. */
export class DiscoveryEnvironment {
  readonly directory = mkdtempSync(join(tmpdir(), 'conclave-discovery-'));
  readonly #started: TestProcess[] = [];

  /**
   * Starts a service on `port`. Its data is in the folder `name` unless the flags select a backend.
   */
  async startDiscovery(
    port: number,
    flags: readonly string[] = [],
    name = 'discovery',
    env: Record<string, string> = {},
  ): Promise<TestProcess> {
    const url = `http://127.0.0.1:${port}`;
    const data = ['--data-dir', join(this.directory, name)];
    const service = startApp('discovery', ['--listen-client-urls', url, ...data, ...flags], env);
    this.#started.push(service);
    await healthy({ name: 'the discovery service', clientUrl: url, process: service });
    return service;
  }

  /** Starts a member with the given discovery flags. */
  async startMember(
    kind: MemberKind,
    name: string,
    flags: readonly string[],
  ): Promise<JoiningMember> {
    const joiner = await this.reserve(name);
    this.restartMember(kind, joiner, flags);
    return joiner;
  }

  /** Reserves ports for a member that `restartMember` starts later. */
  async reserve(name: string): Promise<JoiningMember> {
    const [clientUrl, peerUrl] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
    return { name, clientUrl, peerUrl } as JoiningMember;
  }

  restartMember(
    kind: MemberKind,
    joiner: JoiningMember,
    flags: readonly string[],
    env: Record<string, string> = {},
  ): void {
    const args = [
      ...memberAddressFlags({ ...joiner, dataDir: join(this.directory, joiner.name) }),
      ...flags,
    ];
    joiner.process =
      kind === 'etcd'
        ? new TestProcess('etcd', args, env)
        : new TestProcess(
            process.execPath,
            [bundle(kind === 'conclave' ? 'node' : kind), ...SEGMENT_FLAGS, ...args],
            env,
          );
    this.#started.push(joiner.process);
  }

  /** Registers a process to be stopped by `stop`. */
  keep(started: TestProcess): void {
    this.#started.push(started);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#started.map((one) => one.stop('SIGKILL')));
    rmSync(this.directory, { recursive: true, force: true });
  }
}
