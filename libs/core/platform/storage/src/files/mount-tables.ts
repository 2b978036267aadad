/** Parses the mount tables of Linux. Both escape white space in octal. */
import * as path from 'node:path';

export interface FstabEntry {
  readonly source: string;
  readonly point: string;
  readonly options: readonly string[];
}

interface Mount {
  readonly id: string;
  readonly parentId: string;
  readonly device: string;
  /** The directory of the file system that appears at `point`. */
  readonly root: string;
  readonly point: string;
  readonly type: string;
  readonly superOptions: readonly string[];
}

/** See fstab(5). */
export function parseFstab(text: string): FstabEntry[] {
  const entries = text.matchAll(/^[ \t]*([^#\s]\S*)[ \t]+(\/\S*)(?:[ \t]+\S+[ \t]+(\S+))?/gm);
  return [...entries].map(([, source = '', point = '', options = '']) => ({
    source: source.startsWith('/') ? path.resolve(decode(source)) : source,
    point: path.resolve(decode(point)),
    options: options.split(','),
  }));
}

/**
 * Returns the mount points of proc_pid_mountinfo(5) that have a volume. The trigger of an automount has none.
 * Neither has a bind mount of a directory onto itself, which systemd creates for `ReadWritePaths=`.
 */
export function parseVolumes(text: string): string[] {
  const lines = text.matchAll(/^(\d+) (\d+) (\S+) (\S+) (\S+) .*? - (\S+) \S* (\S*)/gm);
  const mounts = [...lines].map((fields): Mount => {
    const [, id = '', parentId = '', device = '', root = '', point = '', type = '', options = ''] =
      fields.map(decode);
    return { id, parentId, device, root, point, type, superOptions: options.split(',') };
  });
  const byId = new Map(mounts.map((mount) => [mount.id, mount]));
  return mounts
    .filter((mount) => mount.type !== 'autofs' && !isSelfBind(mount, byId.get(mount.parentId)))
    .map(({ point }) => point);
}

function isSelfBind(mount: Mount, parent: Mount | undefined): boolean {
  if (parent === undefined || parent === mount || parent.device !== mount.device) return false;
  // A btrfs subvolume is a volume, even at the path that it has in its parent.
  if (mount.superOptions.includes(`subvol=${mount.root}`)) return false;
  return mount.root === path.join(parent.root, path.relative(parent.point, mount.point));
}

function decode(field: string): string {
  return field.replaceAll(/\\([0-7]{3})/g, (_, code: string) =>
    String.fromCharCode(Number.parseInt(code, 8)),
  );
}
