/**
 * Orders the changes to roles and existing users, so that two rules hold after every request:
 *
 * 1. No credential has access that it neither had before nor has at the end. So an old password gains
 *    nothing, and a new one has nothing that the user loses.
 * 2. Every user has the access that it both had before and has at the end.
 *
 * Each pass takes the steps that break neither rule. If the remaining steps wait for each other, the first
 * rule has priority, and the result names the users for which the second does not hold.
 */
import { assert } from '@conclave/base';
import { RangeSet } from '@conclave/mvcc';
import { AccessModel, type AccessStep, type UsersAndRoles } from './access-model.js';

export interface StepOrder {
  readonly steps: readonly AccessStep[];
  /** The first step that breaks the second rule, by user. */
  readonly interruptions: ReadonlyMap<string, AccessStep>;
}

type AccessBounds = Readonly<Record<'before' | 'after' | 'either' | 'both', RangeSet>>;

export const isGrant = ({ type }: AccessStep): boolean =>
  type === 'grant-permissions' || type === 'grant-role';

const isRevocation = ({ type }: AccessStep): boolean =>
  type === 'revoke-permissions' || type === 'revoke-role';

/** `steps` must satisfy the first rule: revocations come first, then passwords, and then grants. */
export function orderSteps(steps: readonly AccessStep[], state: UsersAndRoles): StepOrder {
  const bounds = boundsOf(steps, state);
  const eager = new StepScheduler(steps, state, bounds).run('eager');
  // Every order interrupts a user that is re-created, and the second attempt can take cubic time.
  const unavoidable = steps.filter(({ type }) => type === 'recreate-user').length;
  if (eager.interruptions.size === unavoidable) return eager;
  const lazy = new StepScheduler(steps, state, bounds).run('lazy');
  return lazy.interruptions.size < eager.interruptions.size ? lazy : eager;
}

function boundsOf(steps: readonly AccessStep[], state: UsersAndRoles): Map<string, AccessBounds> {
  const [first, last] = [new AccessModel(state), new AccessModel(state)];
  for (const step of steps) last.apply(step);
  return new Map(
    [...state.users.keys()].map((user) => {
      const [old, wanted] = [first.accessOf(user), last.accessOf(user)];
      const [before, after] = [new RangeSet(old), new RangeSet(wanted)];
      const both = new RangeSet(old.flatMap((range) => after.within(range)));
      return [user, { before, after, both, either: new RangeSet([...old, ...wanted]) }];
    }),
  );
}

class StepScheduler {
  readonly #model: AccessModel;
  readonly #bounds: ReadonlyMap<string, AccessBounds>;
  readonly #pending: Set<AccessStep>;
  /** The step that replaces a user's password. */
  readonly #passwordSteps = new Map<string, AccessStep>();
  readonly #ordered: AccessStep[] = [];

  constructor(
    steps: readonly AccessStep[],
    state: UsersAndRoles,
    bounds: ReadonlyMap<string, AccessBounds>,
  ) {
    this.#model = new AccessModel(state);
    this.#bounds = bounds;
    this.#pending = new Set(steps);
    for (const step of steps) if (!('role' in step)) this.#passwordSteps.set(step.user, step);
  }

  run(mode: 'eager' | 'lazy'): StepOrder {
    const interruptions = new Map<string, AccessStep>();
    while (this.#pending.size > 0) {
      const all = [...this.#pending];
      if (mode === 'eager' ? this.#takeSafe(all) : this.#takeLazily(all)) continue;
      const step =
        all.find(({ type }) => type === 'recreate-user') ?? this.#mildest(this.#blockers());
      for (const user of this.#interruptedBy(step))
        if (!interruptions.has(user)) interruptions.set(user, step);
      this.#take(step);
    }
    return { steps: this.#ordered, interruptions };
  }

  /**
   * Postpones the safe steps that can make others unsafe. A permission that will be revoked can cover for
   * another one in the meantime, and a new permission can keep its role from a user with an old password.
   */
  #takeLazily(steps: readonly AccessStep[]): boolean {
    const others = steps.filter((step) => !isRevocation(step));
    const roleGrants = others.flatMap((step) => (step.type === 'grant-role' ? step : []));
    const obstructs = (step: AccessStep): boolean =>
      step.type === 'grant-permissions' &&
      roleGrants.some((one) => one.role === step.role && this.#exceeds(step, one.user, one));
    return (
      this.#takeSafe(others.filter((step) => !obstructs(step))) ||
      this.#takeSafe(this.#blockers()) ||
      this.#takeSafe(others.length > 0 ? others : steps)
    );
  }

  /** Returns whether it took any step. */
  #takeSafe(steps: readonly AccessStep[]): boolean {
    const { size } = this.#pending;
    for (const step of steps) if (this.#isSafe(step)) this.#take(step);
    return this.#pending.size < size;
  }

  #take(step: AccessStep): void {
    this.#model.apply(step);
    this.#pending.delete(step);
    this.#ordered.push(step);
  }

  #isSafe(step: AccessStep): boolean {
    if (step.after && this.#pending.has(step.after)) return false;
    return isGrant(step) || step.type === 'set-password'
      ? !this.#model.usersAffectedBy(step).some((user) => this.#exceeds(step, user, step))
      : this.#interruptedBy(step).length === 0;
  }

  /** Reports whether `user` would break the first rule by having the access of `source` after `step`. */
  #exceeds(source: AccessStep, user: string, step: AccessStep): boolean {
    const { before, after, either } = this.#bounds.get(user) as AccessBounds;
    const password = this.#passwordSteps.get(user);
    let limit = either;
    if (password) limit = password !== step && this.#pending.has(password) ? before : after;
    return this.#model.accessAffectedBy(source).some((range) => !limit.covers(range));
  }

  /** The users for which a revocation or a deletion would break the second rule. */
  #interruptedBy(step: AccessStep): string[] {
    if (step.type === 'recreate-user') return [step.user];
    const revoked = this.#model.accessAffectedBy(step);
    return this.#model.usersAffectedBy(step).filter((user) => {
      const { both } = this.#bounds.get(user) as AccessBounds;
      const needed = revoked.flatMap((range) => both.within(range));
      if (needed.length === 0) return false;
      const rest = this.#model.accessWithout(user, revoked);
      return !needed.every((range) => rest.covers(range));
    });
  }

  /** The revocations that other steps wait for. */
  #blockers(): AccessStep[] {
    const waiting = [...this.#pending].filter((step) => !isRevocation(step));
    return [...this.#pending].filter(isRevocation).filter((revocation) => {
      const users = new Set(this.#model.usersAffectedBy(revocation));
      return waiting.some((step) => this.#waitsFor(step, revocation, users));
    });
  }

  /** `users` are those that the revocation affects. */
  #waitsFor(step: AccessStep, revocation: AccessStep, users: ReadonlySet<string>): boolean {
    if (step.after === revocation) return true;
    if (step.type === 'set-password')
      return users.has(step.user) && this.#exceeds(revocation, step.user, step);
    if (step.type === 'grant-role' && revocation.type === 'revoke-permissions')
      return step.role === revocation.role && this.#exceeds(revocation, step.user, step);
    if (step.type === 'grant-permissions' && revocation.type === 'revoke-role')
      return step.role === revocation.role && this.#exceeds(step, revocation.user, step);
    return false;
  }

  #mildest(revocations: readonly AccessStep[]): AccessStep {
    const [first] = revocations
      .map((step) => ({ step, users: this.#interruptedBy(step).length }))
      .sort((a, b) => a.users - b.users);
    assert(first !== undefined, 'a grant that is not safe waits for a revocation');
    return first.step;
  }
}
