/** Compares a cluster with the size of its discovery token. */
import type { Probe } from '@conclave/base';
import type { NodeConfig } from '@conclave/node';
import type { TokenState } from '../client/join.js';

const METRIC = 'conclave_server_discovery_excess_voters';

type TokenSize = Pick<TokenState, 'size' | 'isFixed'>;
type GrowthConfig = {
  readonly autoJoin: Pick<NonNullable<NodeConfig['autoJoin']>, 'growTo'> | null;
};

/** Returns the token's size, or `--grow-to` if that is larger. */
export function intendedSize({ size }: TokenSize, { autoJoin }: GrowthConfig): number {
  return Math.max(size, autoJoin?.growTo ?? 0);
}

/**
 * Reports a cluster that has outgrown a token whose size is not fixed, because the additional members may
 * have been started with that token by mistake. Without `--auto-join`, only an operator can add a member.
 */
export class GrowthReport {
  readonly #config: GrowthConfig;
  readonly #probe: Probe;
  #token: TokenSize | null = null;
  #excess = 0;

  constructor(config: GrowthConfig, probe: Probe) {
    this.#config = config;
    this.#probe = probe;
  }

  observe({ size, isFixed = false }: TokenSize): void {
    this.#token = { size, isFixed };
  }

  /** Call this periodically. Only the leader reads the token, so `voters` is empty on other members. */
  update(voters: readonly string[]): void {
    const token = this.#token;
    const isOpen = token !== null && !token.isFixed && this.#config.autoJoin !== null;
    const excess = isOpen ? Math.max(0, voters.length - intendedSize(token, this.#config)) : 0;
    if (isOpen && excess > this.#excess) {
      this.#probe.log(
        'warn',
        'the cluster has more voting members than the size of its discovery token',
        {
          size: token.size,
          voters: voters.join(),
          advice:
            'if a member was started with this token by mistake, run `conclavectl member remove` before you stop it; ' +
            `otherwise, set --grow-to ${voters.length} on all members`,
        },
      );
    }
    this.#excess = excess;
    this.#probe.gauge(METRIC, excess);
  }
}
