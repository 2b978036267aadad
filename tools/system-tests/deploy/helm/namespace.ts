/** Runs kubectl and helm in one namespace of the cluster that the user named. */
import { type ChildProcess, spawn } from 'node:child_process';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { run } from '../engine.js';
import type { HelmOptions } from './options.js';

export interface Pod {
  readonly metadata: { name: string; uid: string; deletionTimestamp?: string };
  readonly spec: { containers: { image: string }[] };
  readonly status: {
    podIP?: string;
    containerStatuses?: {
      ready: boolean;
      restartCount: number;
      state: { running?: { startedAt: string } };
      lastState: { terminated?: { reason: string; exitCode: number } };
    }[];
  };
}

export class Namespace {
  readonly #kubectlFlags: readonly string[];
  readonly #helmFlags: readonly string[];

  /** `directory` is for manifests, values and logs. */
  constructor(
    readonly name: string,
    readonly directory: string,
    { kubeconfig, context }: HelmOptions,
  ) {
    const shared = [`--namespace=${name}`, ...(kubeconfig ? [`--kubeconfig=${kubeconfig}`] : [])];
    this.#kubectlFlags = [...shared, ...(context ? [`--context=${context}`] : [])];
    this.#helmFlags = [...shared, ...(context ? [`--kube-context=${context}`] : [])];
  }

  kubectl(...args: string[]): Promise<string> {
    return run('kubectl', [...this.#kubectlFlags, ...args]);
  }

  spawnKubectl(...args: string[]): ChildProcess {
    return spawn('kubectl', [...this.#kubectlFlags, ...args], {
      stdio: ['ignore', 'pipe', 'ignore'],
    });
  }

  helm(...args: string[]): Promise<string> {
    // These variables would direct Helm to another cluster than kubectl.
    const variables = Object.entries(process.env).filter(([name]) => !name.startsWith('HELM_KUBE'));
    return run('helm', [...this.#helmFlags, ...args], { env: Object.fromEntries(variables) });
  }

  /** Creates the namespace, which admits only pods that meet the restricted profile. */
  async create(): Promise<void> {
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    await this.createObject('Namespace', this.name, { metadata: { name: this.name, labels } });
  }

  /** If members were still running, their long grace period would delay the deletion by minutes. */
  async delete(): Promise<void> {
    await this.kubectl('delete', 'statefulsets,deployments,services', '--all');
    await this.kubectl('delete', 'pods', '--all', '--ignore-not-found', '--timeout=5m');
    await this.kubectl('delete', 'namespace', this.name, '--timeout=5m');
  }

  /** Creates an object of the core API group. */
  async createObject(kind: string, name: string, fields: object): Promise<void> {
    const file = this.writeJson(kind, { apiVersion: 'v1', kind, metadata: { name }, ...fields });
    await this.kubectl('create', '-f', file).finally(() => fs.rmSync(file));
  }

  /** Returns the path of the file. */
  writeJson(name: string, value: object): string {
    const file = path.join(this.directory, `${name}.json`);
    fs.writeFileSync(file, JSON.stringify(value));
    return file;
  }

  async pods(selector: string): Promise<Pod[]> {
    const list = await this.kubectl('get', 'pods', '--selector', selector, '-o', 'json');
    return (JSON.parse(list) as { items: Pod[] }).items;
  }

  /** Rejects if a disruption budget would block the eviction of this pod in a node drain. */
  async checkEvictable(name: string): Promise<void> {
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } };
    const url = `/api/v1/namespaces/${this.name}/pods/${name}/eviction?dryRun=All`;
    await this.kubectl('create', '--raw', url, '-f', this.writeJson('eviction', eviction));
  }

  async secret(name: string): Promise<Map<string, Buffer>> {
    const text = await this.kubectl('get', 'secret', name, '-o', 'jsonpath={.data}');
    const entries = Object.entries(JSON.parse(text) as Record<string, string>);
    return new Map(entries.map(([key, value]) => [key, Buffer.from(value, 'base64')]));
  }

  /** Saves the events and the logs of all pods in `directory`. */
  async saveLogs(): Promise<void> {
    const save = async (file: string, ...args: string[]): Promise<void> => {
      const text = await this.kubectl(...args).catch(() => '');
      if (text !== '') fs.writeFileSync(path.join(this.directory, file), `${text}\n`);
    };
    await save('events.txt', 'get', 'events', '--sort-by=.lastTimestamp');
    await save('pods.txt', 'get', 'pods', '-o', 'wide');
    for (const { metadata } of await this.pods('').catch(() => [])) {
      await save(`${metadata.name}.log`, 'logs', metadata.name);
      await save(`${metadata.name}.previous.log`, 'logs', '--previous', metadata.name);
    }
  }
}
