/** A single-member cluster in memory, which clients call without a socket. */
import { peerAt, Random, type Scheduler } from '@conclave/base';
import { type Member, memberOptions, SETTINGS_DEFAULT } from '@conclave/member';
import { openSoleMember } from '@conclave/testkit';
import { HandlerChannel } from './handler-channel.js';

const OPTIONS = memberOptions({ ...SETTINGS_DEFAULT, quotaBytes: 0 }, '3.6.0');
const SCHEDULER: Scheduler = { yieldTo: (task) => void setImmediate(task) };
const CLOCK = { monotonicMs: () => performance.now(), wallMs: () => Date.now() };
const fatal = (message: string): never => {
  throw new Error(message);
};

export class MemoryMember {
  readonly member: Member;
  readonly channel: HandlerChannel;
  readonly #timer: NodeJS.Timeout;

  private constructor(member: Member) {
    this.member = member;
    this.channel = new HandlerChannel(member.api, peerAt('test'));
    this.#timer = setInterval(() => member.poll(), 10);
  }

  /** Resolves when the member is ready. Watch responses above `fragmentBytesMax` are fragmented. */
  static async start(fragmentBytesMax = OPTIONS.watch.fragmentBytesMax): Promise<MemoryMember> {
    const options = { ...OPTIONS, watch: { ...OPTIONS.watch, fragmentBytesMax } };
    const ports = { clock: CLOCK, scheduler: SCHEDULER, random: new Random(1), fatal };
    const started = new MemoryMember(
      await new Promise((resolve) => openSoleMember(options, ports, resolve)),
    );
    while (!started.member.replica.published) await new Promise((resolve) => setImmediate(resolve));
    return started;
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await new Promise<void>((resolve) => this.member.close(resolve));
    await new Promise<void>((resolve) => this.member.replica.stop(resolve));
  }
}
