/** Finds a container's volumes. */

interface Mount {
  /** The source path, relative to its file system. */
  readonly source: string;
  readonly target: string;
}

/** Parses `/proc/self/mountinfo`. A later mount hides an earlier one. */
function mountsOf(mountinfo: string): Mount[] {
  const unescape = (field: string): string =>
    field.replaceAll(/\\([0-7]{3})/g, (_, code) => String.fromCodePoint(Number.parseInt(code, 8)));
  return mountinfo.split('\n').flatMap((line) => {
    const [source, target] = line.split(' ').slice(3, 5).map(unescape);
    return source === undefined || target === undefined ? [] : { source, target };
  });
}

/** Returns the source path of the mount at `target`, relative to its file system, or null. */
export function mountSource(target: string, mountinfo: string): string | null {
  return mountsOf(mountinfo).findLast((mount) => mount.target === target)?.source ?? null;
}

/**
 * Reports whether a container's absolute `path` is removed with the container: it is in the container's
 * own file system, or in an anonymous volume such as the one that the image declares at `/data`.
 */
export function isRemovedWithContainer(path: string, mountinfo: string): boolean {
  const mount = mountsOf(mountinfo)
    .filter(({ target }) => path.startsWith(`${target}/`))
    .sort((a, b) => a.target.length - b.target.length)
    .at(-1);
  return mount === undefined || /\/[\da-f]{64}\/_data$/.test(mount.source);
}
