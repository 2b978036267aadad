/** The etcd version reported to clients, unless `--version-override` is set. */
export const ETCD_VERSION = '3.7.1';

export const CONCLAVE_VERSION = '0.1.0';

/** The `--version` text of members and gateways. Its first line is etcd's. */
export function versionText(): string {
  return `etcd Version: ${ETCD_VERSION}\n${ownVersionText()}`;
}

export function ownVersionText(): string {
  return [
    `Conclave Version: ${CONCLAVE_VERSION}`,
    `Node Version: ${process.versions.node}`,
    `Node OS/Arch: ${process.platform}/${process.arch}`,
  ].join('\n');
}
