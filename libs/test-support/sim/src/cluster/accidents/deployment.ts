/** What the members of one intended cluster share: their flags, discovery token and archive. */
import type { BootstrapFlags, ConfiguredMembers, StartFlags } from '@conclave/recovery';
import type { Replica } from '@conclave/replica';
import type { SimObjectStore } from '../archive/object-store.js';
import { memberOfURL } from '../processes/member-settings.js';
import type { AccidentScenario } from './accident-scenario.js';

type Members = BootstrapFlags['initialCluster'];

export class Deployment {
  readonly number: number;
  readonly bootstrap: AccidentScenario['bootstrap'];
  readonly initialCluster: Members;
  readonly archive: SimObjectStore | null;
  readonly restores: boolean;
  /** The operator runs `conclavectl backup init` once, before the first start. */
  isMarkedNew = true;
  /** The discovery token, which is a model: its client needs promises. */
  registered: Members = [];
  published: { readonly members: Members; readonly publishedId: bigint } | null = null;

  constructor(
    number: number,
    { bootstrap, backup }: Pick<AccidentScenario, 'bootstrap' | 'backup'>,
    initialCluster: Members,
    archive: SimObjectStore | null,
  ) {
    this.number = number;
    this.bootstrap = bootstrap;
    this.initialCluster = initialCluster;
    this.archive = archive;
    this.restores = backup === 'restore-from';
  }

  /** Most clusters keep the default cluster token, and those that use discovery have none. */
  get token(): string {
    return this.bootstrap === 'discovery' ? '' : 'etcd-cluster';
  }

  /** Two deployments get different IDs at one address, as they would under different host names. */
  readonly memberIdOf = (peerURLs: readonly string[]): bigint =>
    1_000n * BigInt(this.number) + memberOfURL(peerURLs[0] ?? '');

  readonly clusterIdOf = (ids: readonly bigint[]): bigint =>
    ids.reduce((sum, id) => sum + id ** 3n, 0n);

  /** Returns the members that a new member contacts, and registers it if the token has room. */
  resolve(flags: BootstrapFlags & Partial<StartFlags>, listed: Members | null): ConfiguredMembers {
    const { name, advertisePeerURLs: peerURLs, initialCluster, onlyJoins } = flags;
    if (onlyJoins && this.bootstrap !== 'discovery')
      return { members: initialCluster, isComplete: true };
    if (this.bootstrap !== 'discovery')
      return { members: listed ?? this.initialCluster, isComplete: true };
    if (this.published !== null) return { ...this.published, isComplete: true, source: 'token' };
    const size = this.initialCluster.length;
    if (this.registered.length < size && !this.registered.some((one) => one.name === name)) {
      this.registered = [...this.registered, { name, peerURLs }];
    }
    return {
      members: this.registered,
      isComplete: this.registered.length === size,
      source: 'token',
    };
  }

  /** A leader updates the publication of its cluster. A member without one only fills an empty token. */
  publish({ clusterId, machine, isLeader, leaderId }: Replica): void {
    const isOwn = isLeader && this.published?.publishedId === clusterId;
    const claims = this.published === null && (isLeader || leaderId === 0n);
    if (!isOwn && !claims) return;
    // A restore derives the IDs from the URLs, and does not use those of the published cluster.
    const members = machine.members.map(({ name, peerURLs }) => ({ name, peerURLs }));
    this.published = { members, publishedId: clusterId };
  }
}
