/** A single-member cluster in memory, which clients call without a socket. */
import { peerAt, Random, type Scheduler, PollLoop } from '@conclave/base';
import { type Member, type MemberPorts, memberOptions, SETTINGS_DEFAULT } from '@conclave/member';
import { openSoleMember } from '@conclave/testkit';
import { HandlerChannel } from './handler-channel.js';

const OPTIONS = memberOptions({ ...SETTINGS_DEFAULT, quotaBytes: 0 }, '3.6.0');
const SCHEDULER: Scheduler = { yieldTo: (task) => void setImmediate(task) };
const CLOCK = { monotonicMs: () => performance.now(), wallMs: () => Date.now() };
const after = (ms: number, task: () => void): (() => void) => {
  const timer = setTimeout(task, ms);
  return () => clearTimeout(timer);
};
const fatal = (message: string): never => {
  throw new Error(message);
};

export class MemoryMember {
  readonly member: Member;
  readonly channel: HandlerChannel;
  readonly #loop: PollLoop;

  private constructor(member: Member) {
    this.member = member;
    this.channel = new HandlerChannel(member.api, peerAt('test'));
    this.#loop = new PollLoop(member, { clock: CLOCK, after });
    this.#loop.start();
  }

  /** Resolves when the member is ready. Watch responses above `fragmentBytesMax` are fragmented. */
  static async start(
    fragmentBytesMax = OPTIONS.watch.fragmentBytesMax,
    extra: Partial<MemberPorts> = {},
  ): Promise<MemoryMember> {
    const options = { ...OPTIONS, watch: { ...OPTIONS.watch, fragmentBytesMax } };
    const ports = { clock: CLOCK, scheduler: SCHEDULER, random: new Random(1), fatal, ...extra };
    const started = new MemoryMember(
      await new Promise((resolve) => openSoleMember(options, ports, resolve)),
    );
    while (!started.member.replica.published) await new Promise((resolve) => setImmediate(resolve));
    return started;
  }

  async stop(): Promise<void> {
    this.#loop.stop();
    await new Promise<void>((resolve) => this.member.close(resolve));
    await new Promise<void>((resolve) => this.member.replica.stop(() => resolve()));
  }
}
