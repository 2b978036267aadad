/** The components of the state, and their rows. The store manages its own rows. */
import { AuthStore, Tokens } from '@conclave/auth';
import { ETCD_DEFAULTS, type EngineOp, type EngineRow } from '@conclave/base';
import { type Footprint, residentBytes } from '@conclave/memory';
import { Lessor, MAX_TTL_SECONDS } from '@conclave/lease';
import type { KvStore } from '@conclave/mvcc';
import type { RequestHeader } from '@conclave/wire';
import { Alarms } from './alarms.js';
import { ArchiveTimeline } from './archive-timeline.js';
import { authRows, takeAuthOps } from './persistence/auth-rows.js';
import { ClientSessions } from './client-sessions.js';
import { AppliedTimeline } from './timeline.js';
import { Importer } from './apply/importer.js';
import { Membership } from './membership.js';
import { LeaseRows } from './persistence/lease-rows.js';
import { Quotas } from './quotas/quotas.js';
import { Recovery } from './recovery.js';
import { RevokedCertificates } from './revoked-certificates.js';
import { type SessionLimits, Sessions } from './sessions.js';
import type { KindFootprint } from './types.js';
import { UpgradeProgress, type UpgradeProgressPorts } from './upgrade-progress.js';
import type { V2State } from './v2-state.js';

export interface ComponentOptions {
  /** For tests only. It must be the same on every member. */
  readonly sessions?: SessionLimits;
  readonly clientSessions?: SessionLimits;
  /** How long an unused simple token stays valid. Default: 300,000. */
  readonly tokenTtlMs?: number;
}

const TOKENS_MAX = 100_000;

export class StateComponents {
  readonly store: KvStore;
  /** The minimum TTL must be the same on every member. The proposer applies the configured one. */
  readonly leases = new Lessor({ minTtlSeconds: 1, maxTtlSeconds: MAX_TTL_SECONDS });
  readonly leaseRows = new LeaseRows();
  readonly auth = new AuthStore();
  readonly revoked = new RevokedCertificates();
  readonly tokens: Tokens;
  readonly v2: V2State;
  readonly membership = new Membership();
  readonly alarms = new Alarms();
  readonly archive = new ArchiveTimeline();
  readonly timeline = new AppliedTimeline();
  readonly quotas: Quotas;
  readonly sessions: Sessions;
  readonly clientSessions: ClientSessions;
  readonly importer: Importer;
  readonly upgrade: UpgradeProgress;
  readonly recovery: Recovery;

  constructor(
    store: KvStore,
    v2: V2State,
    options: ComponentOptions,
    { feature, featureSupported }: Omit<UpgradeProgressPorts, 'members'>,
  ) {
    this.store = store;
    this.v2 = v2;
    this.tokens = new Tokens({
      ttlMs: options.tokenTtlMs ?? ETCD_DEFAULTS.tokenTtlMs,
      tokensMax: TOKENS_MAX,
    });
    this.quotas = new Quotas(store.usage);
    this.sessions = new Sessions(options.sessions);
    this.clientSessions = new ClientSessions(options.clientSessions);
    const { leases, leaseRows, auth, tokens } = this;
    this.importer = new Importer({ store, leases, leaseRows, auth, tokens, feature });
    this.recovery = new Recovery({ store, auth, v2 });
    const members = () => this.membership.members.filter(({ isStandby }) => !isStandby);
    this.upgrade = new UpgradeProgress({ feature, featureSupported, members });
  }

  /** The sum of `footprints`. */
  get footprint(): Footprint {
    const index = this.store.footprint;
    const v2 = this.v2.footprint;
    return {
      heapBytes: index.heapBytes + v2.heapBytes + this.leases.heapBytes + this.auth.heapBytes,
      nativeBytes: index.nativeBytes + v2.nativeBytes,
    };
  }

  /** See `Machine.boundedFootprint`. */
  get boundedFootprint(): Footprint {
    const [gateways, clients] = [this.sessions.footprint, this.clientSessions.footprint];
    return {
      heapBytes: this.tokens.heapBytes + gateways.heapBytes + clients.heapBytes,
      nativeBytes: gateways.nativeBytes + clients.nativeBytes,
    };
  }

  /** The components that clients can enlarge without limit. All others have a fixed bound. */
  get footprints(): readonly KindFootprint[] {
    const { store, leases, auth, v2 } = this;
    return [
      { kind: isMostlyHistory(store) ? 'versions' : 'keys', footprint: store.footprint },
      { kind: 'leases', footprint: { heapBytes: leases.heapBytes, nativeBytes: 0 } },
      { kind: 'v2-keys', footprint: v2.footprint },
      { kind: 'users-and-roles', footprint: { heapBytes: auth.heapBytes, nativeBytes: 0 } },
    ];
  }

  /** Returns the table of a request's session. */
  sessionsOf({ sessionStartMs }: RequestHeader): Sessions {
    return sessionStartMs === 0 ? this.sessions : this.clientSessions;
  }

  reset(): void {
    this.leases.reset();
    this.leaseRows.reset();
    this.auth.reset();
    this.importer.reset();
    this.tokens.clear();
    this.v2.reset();
    this.membership.reset();
    this.alarms.reset();
    this.sessions.reset();
    this.clientSessions.reset();
    this.quotas.reset();
    this.archive.reset();
    this.timeline.reset();
    this.upgrade.reset();
    this.recovery.reset();
    this.revoked.reset();
  }

  /** Appends the changes since the last call to `ops`. */
  takeOps(ops: EngineOp[]): void {
    this.leaseRows.takeOps(this.leases, ops);
    this.membership.takeOps(ops);
    this.alarms.takeOps(ops);
    this.sessions.takeOps(ops);
    this.clientSessions.takeOps(ops);
    takeAuthOps(this.auth, ops);
    this.importer.takeOps(ops);
    this.v2.takeOps(ops);
    this.quotas.takeOps(ops);
    this.archive.takeOps(ops);
    this.timeline.takeOps(ops);
    this.upgrade.takeOps(ops);
    this.recovery.takeOps(ops);
    this.revoked.takeOps(ops);
  }

  /** Returns the rows that are equal on all members, in a fixed order. */
  rows(): EngineRow[] {
    return this.leaseRows
      .rows(this.leases)
      .concat(
        this.membership.rows(),
        this.alarms.rows(),
        this.sessions.rows(),
        this.clientSessions.rows(),
        authRows(this.auth),
        this.importer.rows(),
        this.v2.rows(),
        this.quotas.rows(),
        this.archive.rows(),
        this.timeline.rows(),
        this.recovery.rows(),
        this.revoked.rows(),
      );
  }
}

/** Above this average for a version, most of the memory holds the names of keys. */
const LONG_KEY_BYTES = 1_024;

/** Reports whether a compaction alone frees about half of the index. */
function isMostlyHistory({ index, footprint, keyCount }: KvStore): boolean {
  const hasLongKeys = residentBytes(footprint) > LONG_KEY_BYTES * index.versions;
  return (hasLongKeys ? index.size : index.versions) > 2 * keyCount;
}
