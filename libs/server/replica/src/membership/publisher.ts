import { hexId, type Probe } from '@conclave/base';
import { ClusterMemberAttrSetRequest, RequestField } from '@conclave/wire';
import { proposal } from '../proposals/member-proposal.js';
import type { ReplicaOptions } from '../options.js';
import type { Proposal, ProposalResult } from '../types.js';

const RETRY_MS = 1_000;

export interface MemberPublisherPorts {
  readonly probe: Probe;
  /** The highest feature number that this build supports. */
  readonly feature: number;
  propose(proposal: Proposal, done: (result: ProposalResult) => void): void;
  published(): void;
  /** Called if the cluster has this member ID under another incarnation. */
  refused(message: string): void;
}

/**
 * Publishes this member's name and client URLs through the log, once per start. When that entry is
 * applied, the member is ready to serve: it has a leader and a quorum, and has applied everything
 * that was committed before.
 */
export class MemberPublisher {
  readonly #options: ReplicaOptions;
  readonly #ports: MemberPublisherPorts;
  #proposedMs = Number.NEGATIVE_INFINITY;
  #done = false;

  constructor(options: ReplicaOptions, ports: MemberPublisherPorts) {
    this.#options = options;
    this.#ports = ports;
  }

  get done(): boolean {
    return this.#done;
  }

  /** Called while a leader is known and this member is in the configuration. */
  poll(nowMs: number): void {
    if (this.#done || nowMs - this.#proposedMs < RETRY_MS) return;
    this.#proposedMs = nowMs;
    const { memberId, clusterId, name, clientURLs, incarnation } = this.#options;
    const body = ClusterMemberAttrSetRequest.encode(
      ClusterMemberAttrSetRequest.create({
        memberID: memberId,
        memberAttributes: { name, clientUrls: [...clientURLs] },
        incarnation,
        feature: this.#ports.feature,
      }),
    );
    this.#ports.propose(proposal(RequestField.CLUSTER_MEMBER_ATTR_SET, body), (result) => {
      if (this.#done) return;
      const local = {
        'local-member-id': hexId(memberId),
        'local-member-attributes': `{Name:${name} ClientURLs:[${clientURLs.join(' ')}]}`,
      };
      if (!result.ok) {
        const text = 'failed to publish local member to cluster through raft';
        if (result.code !== 'stopped')
          this.#ports.probe.log('warn', text, { ...local, error: result.code });
        return;
      }
      if (!result.result.ok) {
        const wiped = result.result.code === 'member-exists';
        if (wiped)
          this.#ports.refused(
            'this member has a wiped data directory; remove the member and add it again',
          );
        return;
      }
      this.#done = true;
      this.#ports.probe.log('info', 'published local member to cluster through raft', {
        ...local,
        'cluster-id': hexId(clusterId),
      });
      this.#ports.published();
    });
  }
}
