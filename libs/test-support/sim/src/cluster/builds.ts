/**
 * Which build each process is of: drawn anew at every start, so that members and gateways are upgraded and
 * set back while the cluster runs.
 */
import type { Random } from '@conclave/base';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { WHOLE_CALLS_FEATURE } from '@conclave/wire';
import type { Host } from './host.js';

/** What builds say of themselves in their hello. */
const FEATURES = [WHOLE_CALLS_FEATURE - 1, FEATURE_SUPPORTED];

export class Builds {
  readonly #random: Random;
  readonly #isMixed: boolean;
  readonly #features = new Map<string, number>();

  /** Not mixed: all are of the newest. */
  constructor(random: Random, isMixed: boolean) {
    this.#random = random;
    this.#isMixed = isMixed;
  }

  featureOf({ name, life }: Host): number {
    if (!this.#isMixed) return FEATURE_SUPPORTED;
    const process = `${name} ${life}`;
    const feature = this.#features.get(process) ?? this.#random.pick(FEATURES);
    this.#features.set(process, feature);
    return feature;
  }
}
