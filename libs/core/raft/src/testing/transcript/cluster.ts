/** The members of a transcript, and a network that queues messages until a command handles them. */
import type { RaftMessage } from '@conclave/wire';
import type { Slot } from '../../types.js';
import { type StateImage, SteppedMember } from '../stepped-member.js';
import { formatEvent, formatMessage, typeName } from './format.js';

export type LogLevel = 'quiet' | 'events' | 'all';

/** The arguments of a command: positional words and `key=value` options. */
export interface Arguments {
  readonly words: readonly string[];
  readonly options: ReadonlyMap<string, string>;
}

export class TranscriptCluster {
  readonly members = new Map<Slot, SteppedMember>();
  network: RaftMessage[] = [];
  logLevel: LogLevel = 'all';
  readonly images = new Map<number, StateImage>();
  readonly #leaders = new Map<number, Slot>();
  readonly #lines: string[] = [];

  print(line: string): void {
    this.#lines.push(line);
  }

  takeOutput(): string[] {
    return this.#lines.splice(0);
  }

  detail(line: string): void {
    if (this.logLevel === 'all') this.print(line);
  }

  member(slot: string | number | undefined): SteppedMember {
    const member = this.members.get(Number(slot));
    if (member === undefined) throw new Error(`no member ${slot}`);
    return member;
  }

  addMember(make: (ports: ConstructorParameters<typeof SteppedMember>[3]) => SteppedMember): void {
    const member = make({
      images: this.images,
      send: (m) => this.send(m),
      event: (slot, e) => {
        if (this.logLevel !== 'quiet') this.print(`  ${slot} ${formatEvent(e)}`);
        if (e.kind === 'role' && e.role === 'leader') this.#noteLeader(slot, e.term);
      },
    });
    this.members.set(member.slot, member);
  }

  #noteLeader(slot: Slot, term: number): void {
    const other = this.#leaders.get(term);
    if (other !== undefined && other !== slot) throw new Error(`two leaders in term ${term}`);
    this.#leaders.set(term, slot);
  }

  send(m: RaftMessage): void {
    Object.freeze(m);
    Object.freeze(m.entries);
    this.network.push(m);
    this.detail(`  sends ${formatMessage(m)}`);
  }

  /** Removes and returns the queued messages that match `to`, `from` and `type`, in order. */
  take(options: ReadonlyMap<string, string>): RaftMessage[] {
    const taken: RaftMessage[] = [];
    const remaining: RaftMessage[] = [];
    const limit = Number(options.get('count') ?? Infinity);
    for (const m of this.network) {
      if (taken.length < limit && fits(m, options)) taken.push(m);
      else remaining.push(m);
    }
    this.network = remaining;
    return taken;
  }

  deliver(m: RaftMessage): void {
    const to = this.members.get(m.to);
    if (to === undefined || !to.alive) return;
    this.detail(`  delivers ${formatMessage(m)}`);
    to.step(m);
  }
}

function fits(m: RaftMessage, options: ReadonlyMap<string, string>): boolean {
  const to = options.get('to');
  const from = options.get('from');
  const type = options.get('type');
  if (to !== undefined && !slots(to).includes(m.to)) return false;
  if (from !== undefined && !slots(from).includes(m.from)) return false;
  return type === undefined || type.split(',').includes(typeName(m.type));
}

/** Parses `1`, `1,2` or `(1,2)`. */
export function slots(list: string | undefined): Slot[] {
  if (list === undefined) return [];
  const bare = list.replace(/[()]/g, '');
  return bare === '' ? [] : bare.split(',').map(Number);
}
