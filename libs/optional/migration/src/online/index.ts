/** Operations on running clusters. They have their own entry point, so that a member does not load them. */
export { type ClusterConnection, RemoteCluster, mayRetryTransfer } from './remote-cluster.js';
export { downloadSnapshot } from './download-snapshot.js';
export type { MigrationReporter } from '../progress-reporter.js';
export { hasEntriesAfter } from './live/late-entries.js';
export { type MigrationOptions, abortMigration, migrate } from './live/migration.js';
export { switchWithoutSource } from './live/switch.js';
export { Mirror, type MirrorOptions } from './mirror.js';
