import { ClusterService, type Member } from '@conclave/wire';
import type { Caller } from '../calls/caller.js';

/** A member of the cluster. */
export interface ClusterMember {
  readonly id: bigint;
  /** Empty until the member has started. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  /** True for a non-voting member. */
  readonly isLearner: boolean;
}

/** Manages cluster membership, available as `client.cluster`. */
export class Cluster {
  readonly #caller: Caller;

  /** @internal */
  constructor(caller: Caller) {
    this.#caller = caller;
  }

  async members(): Promise<ClusterMember[]> {
    const response = await this.#caller.call(ClusterService.memberList, { linearizable: true });
    return response.members.map(toClusterMember);
  }

  /** Adds a member to the cluster configuration. Start the member afterwards. */
  async add(
    peerUrls: readonly string[],
    options: { readonly isLearner?: boolean } = {},
  ): Promise<ClusterMember> {
    const request = { peerURLs: [...peerUrls], isLearner: options.isLearner ?? false };
    const { member } = await this.#caller.call(ClusterService.memberAdd, request);
    return toClusterMember(member as Member);
  }

  async remove(id: bigint): Promise<void> {
    await this.#caller.call(ClusterService.memberRemove, { ID: id });
  }

  /** Changes a member's peer URLs. */
  async update(id: bigint, peerUrls: readonly string[]): Promise<void> {
    await this.#caller.call(ClusterService.memberUpdate, { ID: id, peerURLs: [...peerUrls] });
  }

  /** Promotes a learner to a voting member. */
  async promote(id: bigint): Promise<void> {
    await this.#caller.call(ClusterService.memberPromote, { ID: id });
  }
}

function toClusterMember(member: Member): ClusterMember {
  const { ID, name, peerURLs, clientURLs, isLearner } = member;
  return { id: ID, name, peerUrls: peerURLs, clientUrls: clientURLs, isLearner };
}
