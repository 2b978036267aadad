/** Real file systems on in-memory disks that can lose power. `cache-disk.c` describes the commands. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import type { Random } from '@conclave/base';
import { until } from '../process.js';

const DISK_MIB = 1024;
const BLOCK_BYTES = 4096;
const MKFS = {
  ext4: `mkfs.ext4 -qF -b ${BLOCK_BYTES} -m 0 -E nodiscard,assume_storage_prezeroed=1`,
  xfs: 'mkfs.xfs -qfK',
};

type Command = 'pid' | 'arm' | 'boot' | 'fail' | 'noflush' | 'off' | 'opens';

export class CacheDisks {
  readonly #directory = mkdtempSync(join(tmpdir(), 'conclave-disks-'));
  readonly #server = spawn(
    'sh',
    [
      '-ec',
      `mkdir images; cc -O2 -o server "$0"; exec ./server images ${DISK_MIB}`,
      join(__dirname, 'cache-disk.c'),
    ],
    { cwd: this.#directory, stdio: ['pipe', 'pipe', 'inherit'] },
  );
  readonly #exited = once(this.#server, 'exit');
  readonly #responses = createInterface(this.#server.stdout)[Symbol.asyncIterator]();
  readonly #mounted = new Set<number>();
  readonly #type: keyof typeof MKFS;
  readonly #random: Random;

  constructor(type: keyof typeof MKFS, random: Random) {
    this.#type = type;
    this.#random = random;
  }

  async send(command: Command, ...args: number[]): Promise<number> {
    this.#server.stdin.write(`${command} ${args.join(' ')}\n`);
    const { done, value } = await this.#responses.next();
    if (done) throw new Error('cache-disk has exited; it requires root, FUSE and a C compiler');
    return Number(value);
  }

  /** Runs a script in the directory that contains the mount points `0`, `1` and `2`. */
  async shell(script: string): Promise<string> {
    return (await promisify(execFile)('sh', ['-ec', script], { cwd: this.#directory })).stdout;
  }

  /** Creates and mounts a file system, and returns its path. */
  async format(disk: number): Promise<string> {
    // The first response shows that the images exist.
    await this.send('off', disk);
    await this.shell(`mkdir ${disk}; ${MKFS[this.#type]} images/${disk}`);
    await this.#mount(disk);
    return join(this.#directory, String(disk));
  }

  /** The disks lose power together: now, or just before the given flush from now. */
  async cut(disks: readonly number[], flush = 0): Promise<void> {
    await this.send(
      'arm',
      disks.reduce((mask, disk) => mask | (1 << disk), 0),
      flush,
    );
  }

  async isOff(disk: number): Promise<boolean> {
    return (await this.send('off', disk)) === 1;
  }

  /** Drops the page cache. After a cut, `percent` of the sectors in the disk's cache survive. */
  async reboot(disk: number, percent = this.#random.pick([0, 30, 50, 90, 100])): Promise<void> {
    await this.#unmount(disk);
    const sectorBytes = this.#random.pick([512, BLOCK_BYTES]);
    if (await this.isOff(disk))
      await this.send('boot', disk, percent, sectorBytes, this.#random.uint32());
    await this.#mount(disk);
  }

  /** Rejects writes to the extent that contains a file's byte at `offset`. */
  async failWrites(disk: number, file: string, offset: number): Promise<void> {
    const listing = await this.shell(`filefrag -v -b${BLOCK_BYTES} '${file}'`);
    const extents = [...listing.matchAll(/^ *\d+: *(\d+)\.\. *\d+: *(\d+)\.\. *\d+: *(\d+)/gm)];
    const [, ...range] = extents
      .map((match) => match.slice(1).map((blocks) => Number(blocks) * BLOCK_BYTES))
      .findLast(([start]) => start! <= offset)!;
    await this.send('fail', disk, ...range);
  }

  async close(): Promise<void> {
    try {
      for (const disk of this.#mounted) await this.#unmount(disk);
    } finally {
      this.#server.stdin.end();
      await this.#exited;
    }
    rmSync(this.#directory, { recursive: true });
  }

  async #mount(disk: number): Promise<void> {
    await this.shell(`mount -t ${this.#type} -o loop images/${disk} ${disk}`);
    this.#mounted.add(disk);
  }

  async #unmount(disk: number): Promise<void> {
    await this.shell(`umount ./${disk}`);
    this.#mounted.delete(disk);
    await until('the loop device closes', async () => (await this.send('opens', disk)) === 0);
  }
}
