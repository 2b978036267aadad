/**
 * An in-process peer network. Raft frames, in the production encoding, and snapshot streams are
 * delivered in a later event-loop iteration. There is no hello exchange. Tests inject faults with
 * `cut`, `drops`, `slowFrames` and `leave`.
 */
import type { CallHandler, Channel, Scheduler } from '@conclave/base';
import type { PeerNetwork, PeerNetworkEvents } from '@conclave/member';
import type { OutgoingEvents, OutgoingStream } from '@conclave/snapshot';
import { FEATURE_MIN } from '@conclave/statemachine';
import { type RaftMessage, decodeRaftFrame, encodeRaftFrames } from '@conclave/wire';

/** A snapshot stream between two members. */
interface Stream {
  readonly ends: readonly bigint[];
  /** Notifies both ends and discards the frames in flight. */
  end(reason: string): void;
}

export class LocalNetwork {
  /** Blocked directions, as `${from}>${to}`. */
  readonly cut = new Set<string>();
  /** Selects Raft messages that are lost although their connection stays open. */
  drops: (from: bigint, to: bigint, message: RaftMessage) => boolean = () => false;
  /** Returns a channel to a member's handler. By default, members cannot call each other. */
  channelTo: (handler: CallHandler) => Channel | null = () => null;
  /** The round-trip time that members measure. */
  roundTripMs: (from: bigint, to: bigint) => number = () => 0;
  /** Schedules the delivery of a Raft frame. */
  carry = (_from: bigint, _to: bigint, deliver: () => void): void =>
    this.scheduler.yieldTo(deliver);
  /** If set, outgoing snapshot frames are queued here until the test runs them. */
  slowFrames: (() => void)[] | null = null;
  readonly scheduler: Scheduler;
  /** The ends of the running members. */
  readonly ends = new Map<bigint, LocalEnd>();
  readonly #streams = new Set<Stream>();

  constructor(scheduler: Scheduler) {
    this.scheduler = scheduler;
  }

  /** Connects a member that has started. */
  join(id: bigint, side: PeerNetworkEvents): LocalEnd {
    const end = new LocalEnd(this, id, side);
    this.ends.set(id, end);
    return end;
  }

  /** Disconnects a member that has crashed. */
  leave(id: bigint): void {
    this.ends.delete(id);
    for (const stream of this.#streams) if (stream.ends.includes(id)) stream.end('crash');
  }

  /** Notifies each member of peers that have connected or disconnected. */
  sweep(): void {
    for (const end of this.ends.values()) end.sweep();
  }

  /** Returns the end of `to`, or null if `from` cannot reach it. */
  at(from: bigint, to: bigint): LocalEnd | null {
    return this.cut.has(`${from}>${to}`) ? null : (this.ends.get(to) ?? null);
  }

  isConnected(one: bigint, other: bigint): boolean {
    return this.at(one, other) !== null && this.at(other, one) !== null;
  }

  stream(from: bigint, to: bigint, events: OutgoingEvents): OutgoingStream {
    const { scheduler } = this;
    const target = this.at(from, to);
    if (target === null || !this.isConnected(from, to)) {
      scheduler.yieldTo(() => events.closed('unreachable'));
      return { send: () => true, close: () => undefined };
    }
    let isOpen = true;
    const later = (task: () => void): void =>
      scheduler.yieldTo(() => {
        if (isOpen) task();
      });
    const incoming = target.side.acceptSnapshot(from, {
      ack: (frame) => later(() => events.ack(frame)),
      close: (reason) => stream.end(reason),
    });
    const stream: Stream = {
      ends: [from, to],
      end: (reason) => {
        if (!isOpen) return;
        isOpen = false;
        this.#streams.delete(stream);
        scheduler.yieldTo(() => {
          incoming.closed(reason);
          events.closed(reason);
        });
      },
    };
    this.#streams.add(stream);
    later(() => events.opened());
    return {
      send: (borrowed) => {
        const isChunk = borrowed.type === 'snapshot-chunk';
        const frame = isChunk ? { ...borrowed, data: borrowed.data.slice() } : borrowed;
        const deliver = (): void => {
          if (frame.type === 'snapshot-begin') incoming.begin(frame);
          else if (frame.type === 'snapshot-chunk') incoming.chunk(frame);
          else incoming.end(frame);
        };
        if (this.slowFrames === null) later(deliver);
        else this.slowFrames.push(() => later(deliver));
        return true;
      },
      close: (reason) => stream.end(reason),
    };
  }
}

/** One member's end of a `LocalNetwork`. */
export class LocalEnd implements PeerNetwork {
  /** The peer URLs that this member last set. */
  readonly urls = new Map<bigint, readonly string[]>();
  readonly side: PeerNetworkEvents;
  readonly #network: LocalNetwork;
  readonly #id: bigint;
  readonly #connected = new Set<bigint>();

  constructor(network: LocalNetwork, id: bigint, side: PeerNetworkEvents) {
    this.#network = network;
    this.#id = id;
    this.side = side;
  }

  setPeer(id: bigint, _name: string, urls: readonly string[]): void {
    this.urls.set(id, urls);
  }

  removePeer(id: bigint): void {
    this.urls.delete(id);
    this.#connected.delete(id);
  }

  changed(): void {
    // There are no gateways to notify.
  }

  roundTripMs(to: bigint): number {
    return to === this.#id ? 0 : this.#network.roundTripMs(this.#id, to);
  }

  channel(to: bigint): Channel | null {
    const end = this.#network.isConnected(this.#id, to) ? this.#network.at(this.#id, to) : null;
    return end === null ? null : this.#network.channelTo(end.side.handler);
  }

  openSnapshot(to: bigint, _urls: readonly string[], events: OutgoingEvents): OutgoingStream {
    return this.#network.stream(this.#id, to, events);
  }

  send(to: bigint, messages: readonly RaftMessage[]): void {
    const from = this.#id;
    const { clusterId } = this.side.identity();
    const sent = messages.filter((message) => !this.#network.drops(from, to, message));
    for (const frame of encodeRaftFrames({ clusterId, from, to }, sent)) {
      this.#network.carry(from, to, () => this.#network.at(from, to)?.receive(from, frame));
    }
  }

  receive(from: bigint, frame: Uint8Array): void {
    const { side } = this;
    const slot = side.slotOf(from);
    if (slot > 0) side.messages(from, decodeRaftFrame(frame, slot, side.slotOf(this.#id)));
  }

  sweep(): void {
    for (const id of this.urls.keys()) {
      const isUp = this.#network.isConnected(this.#id, id);
      if (isUp === this.#connected.has(id)) continue;
      const peer = this.#network.at(this.#id, id)?.side.identity();
      if (peer && isUp) this.side.releaseSeen(id, peer.feature < FEATURE_MIN);
      if (isUp) this.#connected.add(id);
      else this.#connected.delete(id);
      this.side.connected(id, isUp);
    }
  }
}
