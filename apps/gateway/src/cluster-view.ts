/**
 * The state that a gateway's health and version endpoints report. It describes the cluster, and is
 * refreshed by polling a member.
 */
import { Status, hexId } from '@conclave/base';
import type { AlarmName, NodeVersions, NodeView } from '@conclave/client-endpoints';
import { callOnce } from '@conclave/sockets';
import { ETCD_VERSION } from '@conclave/process';
import {
  AlarmType,
  ClusterService,
  DecodeError,
  type MethodDescriptor,
  StatusResponse,
} from '@conclave/wire';
import type { Router } from '@conclave/gateway';
import { MaintenanceService } from '@conclave/sdk';

const POLL_INTERVAL_MS = 2_000;
const POLL_TIMEOUT_MS = 1_500;
const CHECK_TIMEOUT_MS = 5_000;

const NAMES: Readonly<Record<number, AlarmName>> = {
  [AlarmType.NOSPACE]: 'NOSPACE',
  [AlarmType.CORRUPT]: 'CORRUPT',
};

export class ClusterView implements NodeView {
  readonly #router: Router;
  readonly #links: { readonly isAuthEnabled: boolean };
  #versions: NodeVersions = { server: ETCD_VERSION, cluster: null, storage: null };
  #alarms: readonly AlarmName[] = [];
  #clusterId: string | null = null;
  #timer: NodeJS.Timeout | null = null;

  constructor(router: Router, links: { readonly isAuthEnabled: boolean }) {
    this.#links = links;
    this.#router = router;
  }

  /** Starts polling, with the first request immediately. */
  start(): void {
    this.#poll();
    this.#timer = setInterval(() => this.#poll(), POLL_INTERVAL_MS);
    this.#timer.unref();
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
  }

  #poll(): void {
    if (!this.#router.hasLeader) return;
    this.#call(MaintenanceService.status, (status) => this.#applyStatus(status));
  }

  /** Sends an empty request. Ignores a failure or a malformed response. */
  #call<Q, R>(method: MethodDescriptor<Q, R>, onResponse: (response: R) => void): void {
    const request = method.request.encode(method.request.create());
    callOnce(this.#router, method.path, request, POLL_TIMEOUT_MS, (code, _text, bytes) => {
      try {
        if (code === Status.OK && bytes !== null) onResponse(method.response.decode(bytes));
      } catch (error) {
        if (!(error instanceof DecodeError)) throw error;
      }
    });
  }

  #applyStatus(status: StatusResponse): void {
    if (status.version === '') return;
    if (status.header !== null) this.#clusterId = hexId(status.header.clusterId);
    if (status.errors.length === 0) this.#alarms = [];
    else {
      // Listing alarms goes through the Raft log, as in etcd, so do it only if Status reports an error.
      this.#call(MaintenanceService.alarm, ({ alarms }) => {
        this.#alarms = alarms.map(({ alarm }) => NAMES[alarm] ?? 'UNKNOWN');
      });
    }
    // A member's storage version equals the cluster version.
    const cluster = status.storageVersion === '' ? null : status.storageVersion;
    this.#versions = { server: status.version, cluster, storage: cluster };
  }

  clusterId(): string | null {
    return this.#clusterId;
  }

  versions(): NodeVersions {
    return this.#versions;
  }

  alarms(): readonly AlarmName[] {
    return this.#alarms;
  }

  isAuthEnabled(): boolean {
    return this.#links.isAuthEnabled;
  }

  hasLeader(): boolean {
    return this.#router.hasLeader;
  }

  reachesCluster(): boolean {
    return this.#router.reachesCluster;
  }

  checkMembers(done: (failure: string | null) => void): void {
    const { path, request, response } = ClusterService.memberList;
    callOnce(
      this.#router,
      path,
      request.encode(request.create({ linearizable: true })),
      CHECK_TIMEOUT_MS,
      (_code, text, bytes) => {
        if (bytes === null) return done(`cannot list the members: ${text}`);
        const names = response
          .decode(bytes)
          .members.filter(({ ID, isLearner }) => !isLearner && !this.#router.isMemberHealthy(ID))
          .map(({ ID, name }) => name || hexId(ID));
        done(names.length === 0 ? null : `unhealthy members: ${names.join(', ')}`);
      },
    );
  }

  isLearner(): boolean {
    return false;
  }
}
