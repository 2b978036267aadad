/**
 * An operator who recovers from each disaster with the steps of `planRecovery` and of the manual, makes
 * one slip, and then follows the advice until the cluster is whole.
 *
 * Checks that the advice loses no write without saying so and creates no empty or second cluster (I59),
 * and that it leads to a whole cluster (C12).
 */
import { Random, hexId } from '@conclave/base';
import { surveyFindings } from '@conclave/diagnostics';
import {
  type ArchiveCopy,
  type RecoveryChoice,
  type Survey,
  planRecovery,
} from '@conclave/recovery';
import { failLiveness, failSafety } from '../../../failure.js';
import { Host } from '../../processes/host.js';
import type { Recovery } from '../accident-scenario.js';
import { chooseBranch } from '../restore.js';
import type { TimelineNode } from '../timeline-tree.js';
import type { Server } from '../server.js';
import type { World } from '../world.js';
import { strike } from './disasters.js';
import { type Activity, type Step, StepRunner, isHostOf } from './step-runner.js';
import { readArchive, surveyOf } from './survey.js';
import { prepareUndo } from './undo.js';

/** By then, a new cluster has raised its feature number and uploaded a full backup. */
const SETTLE_MS = 6_000;
/** How long the operator watches the cluster before running `doctor`. */
const WATCH_MS = 4_000;
/** A restart, a recovery with a slip, its repetition, and two attempts for each of five members. */
const CONSULTATIONS_MAX = 14;

/** Matches the reasons of a waiting member that blame the member list. */
const LIST_ADVICE =
  /requires every initial member|not one of the initial members|configuration does not name/;
const MIXED_ADVICE = 'stop the members of the wrong one';

const clusterOf = ({ member }: Server): bigint | undefined => member?.replica.clusterId;

export class Operator {
  isDone = false;
  readonly #world: World;
  readonly #runner: StepRunner;
  readonly #host: Host;
  readonly #isWhole: () => boolean;
  /** The writes that the recovered cluster must have. */
  #required: TimelineNode[] = [];
  /** The machines that were restarted on their data in this recovery. */
  readonly #restarted = new Set<Server>();

  constructor(world: World, isWhole: () => boolean) {
    this.#world = world;
    this.#isWhole = isWhole;
    this.#runner = new StepRunner(world);
    this.#host = new Host('operator', 0, (world.members[0] as Server).context.hostPorts);
    this.#host.start();
    const activity = this.#work();
    const advance = (): void => {
      const next = activity.next();
      if (next.done) this.isDone = true;
      else world.time.after(next.value, advance);
    };
    advance();
  }

  *#work(): Activity {
    const { scenario, coverage, trace } = this.#world;
    for (const { disaster, slip, salt, isUndone } of scenario.recoveries ?? []) {
      const random = new Random(salt);
      yield SETTLE_MS;
      if (salt === scenario.recoveries?.[0]?.salt) this.#outdateLists();
      trace.note('sim', disaster);
      coverage.count(`disaster ${disaster}`);
      const undo = isUndone ? prepareUndo(this.#world, this.#runner, this.#isWhole) : null;
      yield* strike(disaster, this.#world, this.#runner, random);
      if (!(yield* this.#recover(slip, random))) return coverage.count('nothing left to recover');
      coverage.count('recovered by the operator');
      if (undo !== null) yield* undo();
    }
  }

  #outdateLists(): void {
    const { members, deployment, scenario } = this.#world;
    const { history = 'unchanged' } = scenario;
    if (history === 'unchanged') return;
    const all = deployment.initialCluster;
    const retired = { name: 'retired', peerURLs: [this.#world.newAddress()] };
    for (const [i, server] of members.entries()) {
      server.listed =
        history === 'shrunk' ? [...all, retired] : all.slice(0, i === 0 ? 1 : undefined);
    }
  }

  #checkOneCluster(before: ReadonlySet<bigint | undefined>): void {
    const { members, checker } = this.#world;
    const ids = new Set(members.filter((one) => checker.isServing(one)).map(clusterOf));
    if (ids.size > 1 && [...ids].some((id) => !before.has(id)))
      failSafety('I59', 'the advice leads to two clusters');
  }

  /** Returns false if no copy of the data is left. */
  *#recover(slip: Recovery['slip'], random: Random): Activity<boolean> {
    const { members, coverage } = this.#world;
    this.#required = [];
    this.#restarted.clear();
    yield WATCH_MS;
    const bootstraps = (): number => coverage.counts.get('member bootstrapped') ?? 0;
    const before = bootstraps();
    const clusters = new Set(members.map(clusterOf));
    for (let left = CONSULTATIONS_MAX; !this.#isWhole(); left--) {
      if (left === 0) failLiveness('C12', 'the advice does not lead to a whole cluster');
      if (members.some(({ waiting }) => LIST_ADVICE.test(waiting?.status.reason ?? ''))) {
        this.#runner.correctLists();
        if (yield* this.#runner.until(this.#isWhole)) break;
      }
      this.#runner.archive = yield* this.#readArchive();
      const survey = surveyOf(this.#world, this.#runner.archive);
      if (survey.copies.length === 0) return false;
      const steps = this.#nextSteps(survey, random);
      if (steps.some(({ type }) => type === 'restore')) yield* this.#chooseBranch();
      const isProcedure = steps.length > 1;
      yield* this.#follow(steps, isProcedure ? slip : 'none', random);
      if (isProcedure) slip = 'none';
      yield* this.#runner.until(this.#isWhole, 2 * WATCH_MS);
      if (bootstraps() > before) failSafety('I59', 'the advice leads to an empty cluster');
      this.#checkOneCluster(clusters);
    }
    yield 1_000;
    for (const write of this.#required) {
      if (members.some(({ node }) => node.includes(write))) continue;
      failSafety('I59', `the advice loses ${write.write}, and does not say so`);
    }
    return true;
  }

  *#readArchive(): Activity<ArchiveCopy | null> {
    let result: ArchiveCopy | null | undefined;
    readArchive(this.#world, this.#host, (copy) => (result = copy));
    yield* this.#runner.until(() => result !== undefined);
    return result ?? null;
  }

  *#chooseBranch(): Activity {
    const runner = this.#runner;
    let wasForked: boolean | undefined;
    chooseBranch(
      this.#world.deployment,
      this.#host,
      runner.archive?.url,
      (was) => (wasForked = was),
    );
    yield* runner.until(() => wasForked !== undefined);
    if (wasForked) runner.archive = yield* this.#readArchive();
  }

  #nextSteps(survey: Survey, random: Random): readonly Step[] {
    const { members, checker, deployment, trace, coverage } = this.#world;
    const serving = members.find((one) => one.member?.replica.isLeader && checker.isServing(one));
    if (serving !== undefined) for (const server of members) server.isAway = false;
    const plan = planRecovery(survey, serving !== undefined, false);
    const choice = this.#choose(plan?.choices ?? [], random);
    const surveyed = members.filter(({ host }) => survey.copies.some((c) => c.label === host.name));
    for (const { host, node } of surveyed) {
      const warning = `${host.name} has log entries that the cluster will overwrite`;
      if (plan?.notes.some((note) => note.startsWith(warning))) this.#runner.givenUp.push(node);
    }
    const isForked = surveyFindings(survey).some(({ code }) => code === 'forked');
    if (choice === undefined ? isForked : !choice.isRecommended) {
      this.#runner.givenUp.push(...members.map(({ node }) => node));
      this.#required = [];
      // Both sides of a fork may have a quorum. The title of the choice identifies the surviving side.
      const kept = members.filter((one) =>
        choice === undefined
          ? one === serving
          : new RegExp(` ${one.host.name}\\b`).test(choice.title),
      );
      for (const { node } of kept) this.#require(node, true);
    } else for (const { node } of surveyed) this.#require(node, false);
    if (choice === undefined && serving !== undefined) return this.#repairSteps(serving);
    if (choice === undefined) {
      return plan?.notes.some((note) => note.includes('stop all of them'))
        ? [{ type: 'stop-all', members: [] }]
        : [];
    }
    trace.note('operator', `chooses: ${choice.title}`);
    const isGone = survey.copies.every(({ type }) => type === 'archive');
    const steps: readonly Step[] =
      isGone && deployment.restores && choice.steps.length > 1 && random.chance(0.6)
        ? [{ type: 'stop-all', members: [] }, { type: 'empty' }, { type: 'start-restoring' }]
        : choice.steps;
    coverage.count(
      `procedure ${steps.at(-1)?.type}${steps.some(({ type }) => type === 'force') ? ' after force' : ''}`,
    );
    return steps;
  }

  #require(node: TimelineNode, isChosen: boolean): void {
    const write = node.lastAcknowledged();
    if (write === null || (!isChosen && this.#runner.givenUp.some((one) => one.includes(write))))
      return;
    this.#required.push(write);
  }

  /** Tries a restart once, then the recommendation, and otherwise any choice. */
  #choose(choices: readonly RecoveryChoice[], random: Random): RecoveryChoice | undefined {
    const restart = choices.find(({ steps }) => steps[0]?.type === 'start');
    const hosts = restart?.steps.flatMap((step) => this.#runner.hostsOf(step)) ?? [];
    const others = choices.filter((one) => one !== restart);
    const best = others.find(({ isRecommended }) => isRecommended);
    if (hosts.some((one) => !this.#restarted.has(one)) && (!best || random.chance(0.4))) {
      for (const server of hosts) this.#restarted.add(server);
      return restart;
    }
    return best ?? (others.length === 0 ? undefined : random.pick(others));
  }

  /** What the findings and "Replace a dead member" advise while the cluster has a quorum. */
  #repairSteps(leader: Server): readonly Step[] {
    const { members, checker, deployment } = this.#world;
    // The `token-conflict` finding advises this.
    if (deployment.published?.publishedId !== leader.member?.replica.clusterId)
      deployment.published = null;
    const listed = leader.machine?.members ?? [];
    const isOwn = (server: Server): boolean =>
      listed.some(({ id }) => id === server.id) && checker.isServing(server);
    const learner = listed.find(
      ({ id, isLearner }) => isLearner && members.some((one) => one.id === id && isOwn(one)),
    );
    if (learner !== undefined) return [{ type: 'promote', member: learner }];
    const gone = listed.find((one) => !members.some((server) => isHostOf(server, one)));
    if (gone !== undefined) return [{ type: 'remove', member: gone }];
    // "Move a member" in the manual.
    for (const { id, url } of members.filter(isOwn)) {
      const moved = listed.find((one) => one.id === id && !one.peerURLs.includes(url));
      if (moved !== undefined) return [{ type: 'update', member: { ...moved, peerURLs: [url] } }];
    }
    const broken = members.filter((one) => !isOwn(one));
    const isMixed = broken.some(({ waiting }) => waiting?.status.reason?.includes(MIXED_ADVICE));
    const foreign = broken.find(
      (one) => isMixed && one.member && clusterOf(one) !== clusterOf(leader),
    );
    // The manual says to promote or remove a learner before another member is added.
    const server =
      foreign ??
      broken.find((one) => listed.some((m) => m.isLearner && isHostOf(one, m))) ??
      broken[0];
    if (server === undefined) return [];
    // A waiting member may name another that it does not replace by itself.
    const reason = server.waiting?.status.reason ?? '';
    const obstacle = listed.find(({ id }) => reason.includes(`member remove ${hexId(id)}\``));
    if (obstacle !== undefined) return [{ type: 'remove', member: obstacle }];
    const { name, advertisePeerURLs: peerURLs } = server.flags;
    const old = listed.find((one) => isHostOf(server, one));
    const member = {
      id: old?.id ?? 0n,
      name,
      peerURLs,
      clientURLs: [],
      isLearner: false,
      dataDir: '',
    };
    if (!this.#restarted.has(server)) {
      this.#restarted.add(server);
      return [{ type: 'start', members: [member] }];
    }
    return [
      { type: 'stop', members: [member] },
      {
        type: 'move-aside',
        members: [member],
        accepted: ['lost-writes', 'other-cluster', 'needless'],
      },
      { type: 'join', member, via: member, replaces: old !== undefined, autoJoins: undefined },
    ];
  }

  /** Stops at the first step that visibly fails. */
  *#follow(steps: readonly Step[], slip: Recovery['slip'], random: Random): Activity {
    const runner = this.#runner;
    const candidates = steps.filter(
      (step) =>
        !step.type.startsWith('save-') && (slip !== 'partial' || runner.hostsOf(step).length > 1),
    );
    const slipped = slip === 'none' || candidates.length === 0 ? null : random.pick(candidates);
    for (const step of steps) {
      let hosts = runner.hostsOf(step);
      yield 50 + random.below(400);
      if (step === slipped) {
        this.#world.coverage.count(`slip ${slip} ${step.type}`);
        this.#world.trace.note('operator', `slips: ${slip} ${step.type}`);
        if (slip === 'skip') continue;
        if (slip === 'interrupt') return yield* this.#interrupt(step, random);
        if (slip === 'repeat') {
          yield* runner.run(step, hosts);
          yield random.below(3_000);
        } else {
          const count = 1 + random.below(hosts.length - 1);
          hosts = random.chance(0.5) ? hosts.slice(0, count) : hosts.slice(-count);
        }
      }
      if (!(yield* runner.run(step, hosts))) return;
    }
  }

  /** The machines of the step lose power during it, and the operator abandons the procedure. */
  *#interrupt(step: Step, random: Random): Activity {
    const runner = this.#runner;
    const hosts = runner.hostsOf(step);
    let leftMs = random.below(random.pick([10, 300, 4_000]));
    for (const waitMs of runner.run(step, hosts)) {
      if (waitMs >= leftMs) break;
      leftMs -= waitMs;
      yield waitMs;
    }
    yield leftMs;
    const running = hosts.filter((one) => !runner.isStopped(one));
    for (const server of hosts) runner.stop(server, true);
    yield 500;
    for (const server of running) runner.resume(server);
  }
}
