/**
 * A single node for tests that supply the peers' messages. Its disk is instant by default, and it
 * never reports entries as applied.
 */
import { encodeUtf8 } from '@conclave/base';
import { EntryType, MessageType, type RaftMessage } from '@conclave/wire';
import type { RaftEvent } from '../event.js';
import { RawNode } from '../raw-node.js';
import type {
  EntriesRequest,
  ProposeResult,
  RaftConfig,
  RaftInitialState,
  ReadState,
  Slot,
} from '../types.js';
import { testConfig, testInitial, testMessage } from './fixtures.js';

const { PRE_VOTE_RESPONSE, VOTE_RESPONSE } = MessageType;

export class IsolatedNode {
  readonly node: RawNode;
  readonly events: RaftEvent[] = [];
  readonly reads: ReadState[] = [];
  readonly dropped: number[] = [];
  /** The indexes that were returned to be applied. */
  readonly committed: number[] = [];
  readonly requests: EntriesRequest[] = [];
  readonly wantSnapshot: Slot[] = [];
  readonly slot: Slot;
  /** The sequence number of the latest append. */
  sequence = 0;

  constructor(
    initial: RaftInitialState = testInitial([1, 2, 3]),
    changes: Partial<RaftConfig> = {},
  ) {
    this.slot = changes.slot ?? 1;
    const config = testConfig(this.slot, changes);
    this.node = new RawNode(config, initial, { event: (e) => void this.events.push(e) });
  }

  /**
   * Processes all pending output and returns the sent messages. Appends complete only if `durable`.
   */
  drain(durable = true): RaftMessage[] {
    const out: RaftMessage[] = [];
    while (this.node.hasReady()) {
      const ready = this.node.ready();
      out.push(...ready.messages);
      this.reads.push(...ready.readStates);
      this.requests.push(...ready.entriesRequests);
      this.wantSnapshot.push(...ready.snapshotsToSend);
      this.dropped.push(...ready.readsDropped);
      this.committed.push(...ready.committed.map((entry) => entry.index));
      if (ready.append === null) continue;
      this.sequence = ready.append.sequence;
      if (!durable) continue;
      out.push(...ready.append.messages);
      this.node.appendDone(this.sequence);
    }
    return out;
  }

  /** Delivers a message from a peer, by default in the current term. */
  receive(
    type: MessageType,
    from: Slot,
    fields: Partial<RaftMessage> = {},
    term = this.node.term,
  ): void {
    this.node.step(testMessage(type, from, this.slot, term, fields));
  }

  /**
   * Wins the next election with the votes of `voters`, and returns the first messages as leader.
   */
  lead(...voters: Slot[]): RaftMessage[] {
    this.node.campaign();
    this.drain();
    const term = this.node.term + 1;
    for (const from of voters) this.receive(PRE_VOTE_RESPONSE, from, {}, term);
    this.drain();
    for (const from of voters) this.receive(VOTE_RESPONSE, from);
    if (!this.node.isLeader) throw new Error('not elected');
    return this.drain();
  }

  propose(...texts: string[]): ProposeResult {
    return this.node.propose(
      texts.map((text) => ({ type: EntryType.NORMAL, data: encodeUtf8(text) })),
    );
  }

  tick(count = 1): void {
    for (let n = 0; n < count; n++) this.node.tick();
  }

  /** Returns the kinds of the events since the last call. */
  kinds(): string[] {
    return this.events.splice(0).map((e) => (e.kind === 'transfer' ? `${e.step} ${e.to}` : e.kind));
  }
}

/** Formats each message as its type and receiver. */
export function brief(messages: readonly RaftMessage[]): string[] {
  const names = new Map<number, string>(Object.entries(MessageType).map(([k, v]) => [v, k]));
  return messages.map((m) => `${names.get(m.type)} ${m.to}`);
}
