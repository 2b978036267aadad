/**
 * The state that a gateway's health and version endpoints report. It describes the cluster, and is
 * refreshed by polling a member.
 */
import { Status, hexId } from '@conclave/base';
import type { AlarmName, NodeVersions, NodeView } from '@conclave/client-endpoints';
import { callOnce } from '@conclave/sockets';
import { ETCD_VERSION } from '@conclave/process';
import {
  AlarmRequest,
  AlarmResponse,
  AlarmType,
  DecodeError,
  StatusRequest,
  StatusResponse,
} from '@conclave/wire';
import type { Router } from '@conclave/router';

const STATUS = '/etcdserverpb.Maintenance/Status';
const ALARM = '/etcdserverpb.Maintenance/Alarm';
const POLL_INTERVAL_MS = 2_000;
const POLL_TIMEOUT_MS = 1_500;

const NAMES: Readonly<Record<number, AlarmName>> = {
  [AlarmType.NOSPACE]: 'NOSPACE',
  [AlarmType.CORRUPT]: 'CORRUPT',
};

export class ClusterView implements NodeView {
  readonly #router: Router;
  #versions: NodeVersions = { server: ETCD_VERSION, cluster: null, storage: null };
  #alarms: readonly AlarmName[] = [];
  #clusterId: string | null = null;
  #timer: NodeJS.Timeout | null = null;

  constructor(router: Router) {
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
    const status = StatusRequest.encode(StatusRequest.create());
    callOnce(this.#router, STATUS, status, POLL_TIMEOUT_MS, (code, _text, bytes) => {
      if (code === Status.OK && bytes !== null) this.#applyStatus(bytes);
    });
  }

  /**
   * Listing alarms goes through the Raft log, as in etcd, so do it only if Status reports an error.
   */
  #pollAlarms(): void {
    const alarms = AlarmRequest.encode(AlarmRequest.create());
    callOnce(this.#router, ALARM, alarms, POLL_TIMEOUT_MS, (code, _text, bytes) => {
      if (code === Status.OK && bytes !== null) this.#applyAlarms(bytes);
    });
  }

  #applyStatus(bytes: Uint8Array): void {
    const status = tryDecode(() => StatusResponse.decode(bytes));
    if (status === null || status.version === '') return;
    if (status.header !== null) this.#clusterId = hexId(status.header.clusterId);
    if (status.errors.length === 0) this.#alarms = [];
    else this.#pollAlarms();
    // A member's storage version equals the cluster version.
    const cluster = status.storageVersion === '' ? null : status.storageVersion;
    this.#versions = { server: status.version, cluster, storage: cluster };
  }

  #applyAlarms(bytes: Uint8Array): void {
    const response = tryDecode(() => AlarmResponse.decode(bytes));
    if (response === null) return;
    this.#alarms = response.alarms.map((a) => NAMES[a.alarm] ?? 'UNKNOWN');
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

  hasLeader(): boolean {
    return this.#router.hasLeader;
  }

  isLearner(): boolean {
    return false;
  }
}

function tryDecode<T>(decode: () => T): T | null {
  try {
    return decode();
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}
