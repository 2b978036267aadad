/**
 * Runs a member with `--auto-join`. If its data turns out to be unusable, the member is closed and
 * a new one joins the cluster from the same process.
 *
 * Damage is recorded in the data directory first. If the member cannot be closed safely, the process
 * exits, and the next start continues from that record.
 */
import type { Tracer } from '@conclave/base';
import {
  ConclaveNode,
  FailedCheck,
  type NodeConfig,
  type NodeFeatures,
  type NodeHooks,
  serveWaitingProbes,
} from '@conclave/node';
import { statusProbe } from '@conclave/process';
import { type UnusableData, damageOf, markUnusable } from '@conclave/recovery';
import { Tls } from '@conclave/sockets';
import type { Telemetry } from '@conclave/telemetry';

const CLOSE_MS_MAX = 10_000;
/**
 * How long a removed member passes its liveness probe. If a scale-down has not stopped it by then, the
 * scale-down has failed, and a restart makes it rejoin. It exceeds the deadline of the Helm chart's Job.
 */
const REMOVED_LIVE_MS = 300_000;
/** A smaller cluster has no quorum without this member, and so cannot replace it. */
const REPLACEABLE_VOTERS_MIN = 3;
const REMOVED: UnusableData = { cause: 'removed', message: 'this member was removed' };

export class RejoinLoop {
  readonly #config: NodeConfig;
  readonly #telemetry: Telemetry;
  readonly #tracer: Tracer | null;
  readonly #hooks: NodeHooks;
  readonly #features: NodeFeatures;
  /** The member that serves clients, if any. */
  #serving: ConclaveNode | null = null;
  #isStopping = false;

  constructor(
    config: NodeConfig,
    telemetry: Telemetry,
    tracer: Tracer | null,
    hooks: NodeHooks,
    features: NodeFeatures,
  ) {
    this.#config = config;
    this.#telemetry = telemetry;
    this.#tracer = tracer;
    this.#hooks = hooks;
    this.#features = features;
  }

  /** Resolves when a member first serves clients. */
  start(): Promise<void> {
    return new Promise((resolve, reject) => {
      let fail: (error: Error) => void = reject;
      const ready = (): void => {
        fail = (error) => this.#hooks.fatal(`cannot rejoin: ${error.message}`);
        resolve();
      };
      this.#run(ready).catch((error: Error) => fail(error));
    });
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#serving?.stop();
  }

  async #run(ready: () => void): Promise<void> {
    let unusable = await this.#runMember(null, ready);
    while (unusable !== null) unusable = await this.#runMember(unusable, ready);
  }

  /** Resolves when the member has been closed: to the reason, or to null if none is to follow. */
  async #runMember(unusable: UnusableData | null, ready: () => void): Promise<UnusableData | null> {
    let node: ConclaveNode | null = null;
    let interrupt!: (data: UnusableData) => void;
    const interrupted = new Promise<UnusableData>((resolve) => (interrupt = resolve));
    const hooks = this.#interceptedHooks(() => node, interrupt);
    try {
      node = await ConclaveNode.open(
        this.#config,
        this.#telemetry,
        this.#tracer,
        hooks,
        this.#features,
        unusable,
      );
    } catch (error) {
      return this.#openFailed(error as Error, unusable === null);
    }
    await node.listenForPeers();
    const serving = node.serveClients().then(() => {
      this.#serving = node;
      ready();
    });
    const data = await Promise.race([interrupted, serving.then(() => interrupted)]);
    if (data !== REMOVED) markUnusable(node.opened.home.joinFile, data);
    const wasPublished = node.isPublished;
    if (wasPublished) await serving;
    if (this.#isStopping) return null;
    this.#serving = null;
    const timer = setTimeout(() => this.#hooks.fatal(data.message), CLOSE_MS_MAX);
    await node.stop({ abandonsData: true });
    clearTimeout(timer);
    if (data !== REMOVED || !(wasPublished || node.opened.bootstrapped)) return data;
    // The next plan determines whether a forced start or an operator has removed the standby.
    if (!this.#config.autoJoin?.rejoinsAfterRemoval) return data;
    await this.#awaitRestart();
    return null;
  }

  /**
   * A removed member often does not store the commit of its removal, and after a restore no peer reports it.
   * A removal that this member's own log has not begun may be that of a forced start, which can be undone.
   */
  #recordsRemoval({ opened: { machine, memberId } }: ConclaveNode): boolean {
    if (!this.#config.autoJoin?.rejoinsAfterRemoval) return false;
    return machine.isRemoved(memberId) || machine.leaving.some(({ id }) => id === memberId);
  }

  #interceptedHooks(
    current: () => ConclaveNode | null,
    interrupt: (data: UnusableData) => void,
  ): NodeHooks {
    const hooks = this.#hooks;
    let isRecorded = false;
    return {
      ...hooks,
      fatal: (message, cause) => {
        if (cause !== undefined && cause !== 'damaged')
          return interrupt({ cause, message, committed: current()?.committed });
        // After a failed read, requests are stuck, so only the next process can rejoin.
        const opened = current()?.opened;
        const voters = opened?.machine.confState.voters.length ?? 0;
        try {
          if (cause === 'damaged' && opened !== undefined && voters >= REPLACEABLE_VOTERS_MIN) {
            markUnusable(opened.home.joinFile, { cause: 'corrupt', message });
          }
        } finally {
          hooks.fatal(message);
        }
      },
      removed: (delayMs) => {
        const node = current();
        if (!isRecorded && node !== null && this.#recordsRemoval(node)) {
          isRecorded = true;
          markUnusable(node.opened.home.joinFile, REMOVED);
        }
        const wasRunning = node !== null && (node.isPublished || node.opened.bootstrapped);
        // There is a delay only if the member has applied its removal, which rules out a forced start.
        if (!wasRunning || (this.#config.standby && delayMs === 0)) interrupt(REMOVED);
        else if (!this.#config.autoJoin?.rejoinsAfterRemoval) hooks.removed(delayMs);
        else setTimeout(() => interrupt(REMOVED), delayMs);
      },
    };
  }

  /** The initial corruption check runs after the plan, so its failure leads to another one. */
  #openFailed(error: Error & { readonly code?: unknown }, isFirst: boolean): UnusableData | null {
    if (error.code === 'removed') {
      this.#hooks.removed(0);
      return null;
    }
    const damage = isFirst && error instanceof FailedCheck ? damageOf(error) : null;
    if (damage === null) throw error;
    return damage;
  }

  /** If the process exited, a supervisor would restart it, and so undo the removal at once. */
  async #awaitRestart(): Promise<void> {
    const probe = this.#telemetry;
    const { clientTls } = this.#config;
    statusProbe(probe).log('error', 'the member has been permanently removed from the cluster', {
      advice: 'with --rejoin-after-removal, it joins as a new member when it is restarted',
    });
    const tls = clientTls && new Tls(clientTls, { probe, label: 'clients' });
    const closeProbes = await serveWaitingProbes(this.#config, probe, tls);
    setTimeout(closeProbes, REMOVED_LIVE_MS);
    // Keeps the process alive even if it has no listener.
    setInterval(() => undefined, 2 ** 30);
  }
}
