/** The etcd version reported to clients, unless `--version-override` is set. */
export const ETCD_VERSION = '3.7.1';

export const CONCLAVE_VERSION = '0.8.0';

/** Defined by the bundler. */
declare const CONCLAVE_BUILD_COMMIT: string | undefined;

/** The abbreviated commit of this build, with the suffix `-dirty` if the checkout had changes. */
export const CONCLAVE_COMMIT =
  typeof CONCLAVE_BUILD_COMMIT === 'string' ? CONCLAVE_BUILD_COMMIT : 'unknown';

/** The `--version` text of members and gateways. Its first line is etcd's. */
export function versionText(): string {
  return `etcd Version: ${ETCD_VERSION}\n${ownVersionText()}`;
}

export function ownVersionText(): string {
  return [
    `Conclave Version: ${CONCLAVE_VERSION}`,
    `Git SHA: ${CONCLAVE_COMMIT}`,
    `Node Version: ${process.versions.node}`,
    `Node OS/Arch: ${process.platform}/${process.arch}`,
  ].join('\n');
}
