/** The state at a point of an archive, as the source of a new member. */
import { type Engine, assertDefined } from '@conclave/base';
import { forgetOldCluster } from '@conclave/statemachine';
import type { ProgressReporter } from '../progress-reporter.js';
import { writeOps } from '../restore/engine-writes.js';
import type { FilledState, StateSource } from '../restore/new-member.js';
import type { ArchiveReader } from './archive-reader.js';
import type { ReplayPlan } from './plan-restore.js';
import { type RestoredPoint, withFallback, withReplayedState } from './replay-archive.js';

export class ArchiveState implements StateSource {
  readonly #archive: ArchiveReader;
  readonly #plan: ReplayPlan;
  #filled: { readonly point: RestoredPoint; readonly feature: number } | null = null;

  private constructor(archive: ArchiveReader, plan: ReplayPlan) {
    this.#archive = archive;
    this.#plan = plan;
  }

  /** `create` must fill an empty engine from the state. It is called again if an object is unusable. */
  static restore<T>(
    archive: ArchiveReader,
    plan: ReplayPlan,
    create: (state: StateSource) => Promise<T>,
  ): Promise<{ readonly member: T; readonly point: RestoredPoint }> {
    return withFallback(archive, plan, async (next) => {
      const state = new ArchiveState(archive, next);
      const member = await create(state);
      return { member, point: assertDefined(state.#filled, 'the state was filled').point };
    });
  }

  get feature(): number {
    return assertDefined(this.#filled, 'the feature number is known after fill').feature;
  }

  async fill(engine: Engine, bar: ProgressReporter): Promise<FilledState> {
    this.#filled = await withReplayedState(this.#archive, this.#plan, engine, bar, (state) =>
      Promise.resolve({ point: state.point, feature: state.offline.machine.feature }),
    );
    await writeOps(engine, forgetOldCluster());
    return this.#filled.point;
  }

  close(): void {}
}
