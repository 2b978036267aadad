/**
 * Assigns a build to each process. The build is drawn again at every start, so members and gateways are
 * upgraded and downgraded while the cluster runs. Builds differ only in their link protocol version.
 */
import type { Random } from '@conclave/base';
import type { Host } from '../processes/host.js';

export class Builds {
  readonly #random: Random;
  readonly #isMixed: boolean;
  readonly #hasUnaryFrames = new Map<string, boolean>();

  /** Unless `isMixed` is set, every process runs the newest build. */
  constructor(random: Random, isMixed: boolean) {
    this.#random = random;
    this.#isMixed = isMixed;
  }

  hasUnaryFrames({ name, generation }: Host): boolean {
    if (!this.#isMixed) return true;
    const process = `${name} ${generation}`;
    const isNewest = this.#hasUnaryFrames.get(process) ?? this.#random.pick([false, true]);
    this.#hasUnaryFrames.set(process, isNewest);
    return isNewest;
  }
}
