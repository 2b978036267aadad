import type { ArchiveOptions } from '@conclave/archive';
import type { Random } from '@conclave/base';

/** The uploader's options, and the behavior of the object store. */
export interface DrawnArchiveSettings extends ArchiveOptions {
  readonly latencyMs: number;
  /** The chance that a request fails. It may still take effect, up to seconds later. */
  readonly failureChance: number;
  /** The mean time between outages of the store. 0 disables them. */
  readonly outageEveryMs: number;
}

export function drawArchiveSettings(random: Random): DrawnArchiveSettings {
  return {
    fullBackupIntervalMs: random.pick([2_000, 5_000, 3_600_000]),
    maxAgeMs: random.pick([0, 0, 6_000]),
    uploadIntervalMs: random.pick([100, 500]),
    followIntervalMs: random.pick([300, 30_000]),
    objectBytes: random.pick([2_000, 20_000, 8 * 1024 * 1024]),
    pageSize: random.pick([5, 1_000]),
    latencyMs: random.pick([1, 10, 50]),
    failureChance: random.pick([0, 0.01, 0.05]),
    outageEveryMs: random.pick([0, 4_000, 10_000]),
    fullBackupsMin: random.pick([1, 3]),
  };
}
