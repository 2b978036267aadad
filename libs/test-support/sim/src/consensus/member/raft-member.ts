/**
 * A level 1 member: a production `RawNode` with a durable log and a model state machine. Like
 * `replica`, it processes each Ready, applies entries in order, and installs snapshots.
 *
 * Invariants: a message that acknowledges a write is sent only after the write is durable; cut
 * index <= flushed index <= applied index.
 */
import { assert, assertEq, assertLt } from '@conclave/base';
import {
  type RaftAppend,
  RawNode,
  type RaftConfig,
  type Ready,
  type SlotConfChange,
  type SlotConfState,
  type SlotSnapshotMeta,
} from '@conclave/raft';
import { type Entry, EntryType, type RaftMessage } from '@conclave/wire';
import { ClientRequests } from './client-requests.js';
import { decodeChange, encodeChange, toSlotMeta, toWireMeta } from '../conf-codec.js';
import type { MemberStore, Recovered } from './disk.js';
import { type MachineImage, ModelMachine } from '../machine.js';
import { type MemberPorts, Work } from './ports.js';
import { otherVersionConfig, raftConfig } from './raft-config.js';
import type { Knobs } from '../raft-scenario.js';

/** The maximum number of received snapshots that await installation. */
const RECEIVED_MAX = 4;

/** The maximum number of Readies that one event may cause. */
const READIES_MAX = 100_000;

export class RaftMember {
  readonly slot: number;
  readonly #knobs: Knobs;
  readonly #ports: MemberPorts;
  readonly store: MemberStore;
  readonly machine: ModelMachine;
  readonly requests: ClientRequests;
  node: RawNode;
  /** The settings of the current process. */
  config: RaftConfig;
  /** The last flushed state, which survives a crash. */
  flushed: MachineImage;
  alive = true;
  /** Whether its log could not be recovered. It never restarts. */
  lost = false;
  /** Incremented at each crash, which invalidates pending work. */
  generation = 1;
  /** The process is paused, as by SIGSTOP, until this time. */
  pausedUntil = 0;
  /** The index of the last configuration change that this member proposed. */
  #proposedIndex = 0;
  /** Input that arrives before this time is processed in one batch at this time. */
  iterationEnd = 0;
  #applyQueue: Entry[] = [];
  #applyHead = 0;
  #applyQueueBytes = 0;
  #applyScheduled = false;
  #installing: SlotSnapshotMeta | null = null;
  /** The image to switch to once all earlier appends have completed. */
  #switching: MachineImage | null = null;
  #cutting = false;
  /** Durable appends whose completion has not been delivered yet. */
  #acks: RaftAppend[] = [];
  #received: MachineImage[] = [];

  constructor(
    slot: number,
    knobs: Knobs,
    initial: Recovered,
    flushed: MachineImage,
    seed: number,
    store: MemberStore,
    ports: MemberPorts,
  ) {
    this.slot = slot;
    this.#knobs = knobs;
    this.#ports = ports;
    this.store = store;
    this.flushed = flushed;
    this.machine = new ModelMachine(knobs.keys, knobs.clients, flushed.confState);
    this.machine.restore(flushed);
    this.requests = new ClientRequests(knobs, this.machine, () => this.node, ports);
    this.config = this.#configure(seed);
    this.node = this.#begin(initial);
  }

  get confState(): SlotConfState {
    return this.machine.confState;
  }

  get isInstalling(): boolean {
    return this.#installing !== null;
  }

  #begin({ hardState, cut, entries }: Recovered, restarted = false): RawNode {
    const { index: applied, confState } = this.flushed;
    // Like `replica`, pass the applied entry (for its term) and all later ones, and always at least
    // the last entry. Other versions may pass more of the earlier entries.
    const more = this.#knobs.mixed === true ? this.config.seed & 6 : 0;
    const from = Math.max(0, Math.min(applied - cut.index, entries.length) - 1 - more);
    const initial = { hardState, cut, confState, applied, entries: entries.slice(from), restarted };
    const slot = this.slot;
    const ports = this.#ports;
    return new RawNode(this.config, initial, { event: (e) => ports.event(slot, e) });
  }

  /**
   * In a mixed-version scenario, half of all process starts use other settings until recovery
   * begins.
   */
  #configure(seed: number): RaftConfig {
    const k = this.#knobs;
    const usual = raftConfig(this.slot, k, seed);
    if (k.mixed !== true || (seed & 1) === 0 || this.#ports.isRecovering()) return usual;
    this.#ports.count('sim:other-settings');
    return otherVersionConfig(usual, k);
  }

  /** Kills the process. Everything that is not durable is lost. */
  crash(power: boolean): void {
    assert(this.alive, 'crash: the member must be running');
    this.alive = false;
    this.generation++;
    this.pausedUntil = 0;
    this.iterationEnd = 0;
    this.store.crash(power);
    this.#applyQueue = [];
    this.#applyHead = 0;
    this.#applyQueueBytes = 0;
    this.#applyScheduled = false;
    this.#installing = null;
    this.#switching = null;
    this.#cutting = false;
    this.#acks = [];
    this.#received = [];
    this.requests.failAll();
  }

  /** Restarts from durable state. Returns false if the log cannot be recovered. */
  restart(seed: number): boolean {
    assert(!this.alive, 'restart: the member must be down');
    const { damaged } = this.store;
    // A hole before later writes is always detected, so a log that opens gets the normal checks.
    const mayBeIncomplete = damaged !== null && damaged !== 'hole';
    const recovered = this.store.recover();
    if (recovered === null || (mayBeIncomplete && !this.#isComplete(recovered))) {
      this.lost = true;
      return false;
    }
    this.store.damaged = null;
    const { hardState, cut, entries } = recovered;
    this.machine.restore(this.flushed);
    const last = cut.index + entries.length;
    this.#ports.raftChecker.recovered(this.slot, hardState, last, entries);
    this.alive = true;
    this.config = this.#configure(seed);
    this.node = this.#begin(recovered, true);
    return true;
  }

  /** A damaged log that opens is either complete or an earlier state, which peers would detect. */
  #isComplete({ hardState, cut, entries }: Recovered): boolean {
    const last = cut.index + entries.length;
    const complete = this.#ports.raftChecker.isComplete(this.slot, hardState, last, entries);
    this.#ports.count(complete ? 'sim:damage-harmless' : 'sim:damage-cut-short');
    return complete;
  }

  /** Processes Readies until there are none left. */
  drain(): void {
    for (let readies = 0; this.node.hasReady(); readies++) {
      assertLt(readies, READIES_MAX, 'drain: too many Readies for one event');
      this.#handle(this.node.ready());
    }
  }

  #handle(ready: Ready): void {
    const { messages, append, committed } = ready;
    for (const message of messages) this.#ports.send(message);
    if (append !== null) this.#append(append);
    for (const context of ready.readsDropped) this.requests.readDropped(context);
    for (const { context, index } of ready.readStates) this.requests.readConfirmed(context, index);
    for (const { id, lo, hi, bytesMax } of ready.entriesRequests) {
      const bytes = this.#ports.readBytesMax(bytesMax);
      this.store.read(lo, hi, bytes, (entries) => this.node.entriesRead(id, entries));
    }
    if (committed.length > 0) {
      // Check the commit before it has any effect.
      this.#ports.raftChecker.observe(this);
      this.#toApply(committed);
    }
    for (const to of ready.snapshotsToSend) this.#sendSnapshot(to);
    if (ready.snapshotToInstall !== null) {
      this.#installing = ready.snapshotToInstall;
      this.#ports.later(this.slot, Work.INSTALL, this.#ports.diskLatencyUs(this.slot), () => {
        this.#tryInstall();
      });
    }
  }

  #append(append: RaftAppend): void {
    this.#ports.raftChecker.emitted(this, append);
    this.store.append(append, () => {
      this.#ports.raftChecker.persisted(this.slot, append);
      const { ackDelayUs = 0 } = this.#knobs;
      if (ackDelayUs === 0) {
        this.#appended(append);
        return;
      }
      this.#acks.push(append);
      // The queue preserves order even if a pause that ended early reorders the tasks.
      this.#ports.later(this.slot, Work.DISK, ackDelayUs, () => {
        this.#appended(this.#acks.shift() as RaftAppend);
      });
    });
  }

  #appended(append: RaftAppend): void {
    for (const message of append.messages) this.#ports.send(message);
    this.node.appendDone(append.sequence);
    if (this.#switching !== null) this.#switchIfIdle();
  }

  // Apply.

  #toApply(entries: readonly Entry[]): void {
    for (const entry of entries) {
      this.#applyQueue.push(entry);
      this.#applyQueueBytes += entry.data.length;
    }
    const { committedBytesMax, paddingMax } = this.#knobs;
    const { boundsChecker } = this.#ports;
    boundsChecker.toApply(this.slot, this.#applyQueueBytes, committedBytesMax, paddingMax + 64);
    if (this.#ports.applyDelayUs() === 0) this.#applySome(Number.MAX_SAFE_INTEGER);
    else this.#scheduleApply();
  }

  #scheduleApply(): void {
    if (this.#applyScheduled || this.#applyHead >= this.#applyQueue.length) return;
    this.#applyScheduled = true;
    this.#ports.later(this.slot, Work.APPLY, this.#ports.applyDelayUs(), () => {
      this.#applyScheduled = false;
      this.#applySome(this.#knobs.applyBatch);
      this.#scheduleApply();
    });
  }

  #applySome(countMax: number): void {
    const queue = this.#applyQueue;
    for (let n = 0; n < countMax && this.#applyHead < queue.length; n++) {
      const entry = queue[this.#applyHead++] as Entry;
      this.#applyQueueBytes -= entry.data.length;
      this.#apply(entry);
    }
    if (this.#applyHead >= queue.length) {
      this.#applyQueue = [];
      this.#applyHead = 0;
    }
    this.node.appliedTo(this.machine.index);
    this.requests.completeReads();
    if (this.machine.index - this.flushed.index >= this.#knobs.flushEvery) this.flush();
  }

  #apply(entry: Entry): void {
    const { machine } = this;
    const { index, term, data } = entry;
    assertEq(index, machine.index + 1, 'entries are applied in order');
    if (entry.type === EntryType.CONF_CHANGE) {
      machine.skip(index, term);
      this.#applyChange(entry);
    } else if (data.length === 0) machine.skip(index, term);
    else machine.apply(index, term, data);
    this.#ports.raftChecker.applied(this.slot, entry, machine.hash);
    if (entry.type === EntryType.NORMAL && data.length > 0) this.requests.completeWrite(data);
  }

  #applyChange(entry: Entry): void {
    this.#ports.raftChecker.confChanging(this);
    const before = this.machine.confState;
    const change = decodeChange(entry.data);
    if (this.node.checkConfChange(change) === null) {
      this.machine.confState = this.node.applyConfChange(change);
    } else {
      this.node.rejectConfChange();
    }
    this.#ports.raftChecker.confChanged(this.slot, entry.index, before, this.machine.confState);
    this.#ports.boundsChecker.confChanged(this.slot, this.machine.confState);
  }

  /** Makes the applied state durable and compacts the log. */
  flush(): void {
    if (this.#installing !== null || this.machine.index === this.flushed.index) return;
    this.flushed = this.machine.image();
    this.#cut();
  }

  #cut(): void {
    const index = this.flushed.index - this.#knobs.keepEntries;
    if (this.#cutting || index <= 0) return;
    const { slot } = this;
    const term = this.#ports.raftChecker.termAt(slot, index);
    this.#cutting = true;
    // The cut stores the configuration as of the flush, because it is only read together with that
    // state.
    this.store.cutTo(index, term, this.flushed.confState, () => {
      this.#cutting = false;
      this.node.logCut(index, term);
    });
  }

  // Snapshots.

  #sendSnapshot(to: number): void {
    const image = this.machine.image();
    this.#ports.transfer(this.slot, to, image, (ok) => {
      if (ok) this.node.sendSnapshot(to, toWireMeta(image));
      this.node.reportSnapshot(to, ok);
    });
  }

  receiveSnapshot(image: MachineImage): void {
    if (this.#received.length >= RECEIVED_MAX) this.#received.shift();
    this.#received.push(image);
  }

  #tryInstall(): void {
    const meta = this.#installing;
    if (meta === null) return;
    const image = this.#received.find((i) => i.index === meta.index);
    if (image === undefined) {
      this.#installing = null;
      this.node.snapshotFailed();
      return;
    }
    this.#switching = image;
    this.#switchIfIdle();
  }

  /** Like `replica`, waits for earlier appends to complete first. */
  #switchIfIdle(): void {
    const meta = this.#installing;
    const image = this.#switching;
    if (meta === null || image === null) return;
    if (this.store.appendsInFlight > 0 || this.#acks.length > 0) return;
    this.#switching = null;
    assertEq(image.term, meta.term, 'the snapshot term must match its metadata');
    const { raftChecker } = this.#ports;
    const publish = (): void => {
      this.flushed = image;
      raftChecker.published(this.slot, image.index);
    };
    this.store.reset(meta, publish, () => {
      this.#installing = null;
      this.#received = [];
      this.#applyQueue = [];
      this.#applyHead = 0;
      this.#applyQueueBytes = 0;
      raftChecker.installed(this.slot, image.index, image.term, image.hash);
      this.machine.restore(image);
      this.node.snapshotInstalled(meta);
      this.requests.completeReads();
    });
  }

  // Inputs from the simulation.

  step(message: RaftMessage): void {
    this.node.step(message, message.snapshot === null ? null : toSlotMeta(message.snapshot));
  }

  changeMembers(change: SlotConfChange): void {
    this.node.proposeConfChange(encodeChange(change), change);
    this.#proposedIndex = this.node.lastIndex;
  }

  get isProposingChange(): boolean {
    return this.alive && this.#proposedIndex > this.machine.index;
  }
}
