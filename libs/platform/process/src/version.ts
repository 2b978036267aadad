/** The etcd version that clients are told, unless a member's `--version-override` says another. */
export const ETCD_VERSION = '3.7.1';

/** Our own version. */
export const CONCLAVE_VERSION = '0.1.0';

/** What `--version` prints of whoever speaks etcd's protocols: its four lines, ours below the first. */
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
