/** A single-member cluster in memory, which clients call without a socket. */
import { NO_PROBE, peerAt, Random, type Scheduler } from '@conclave/base';
import { SEGMENT_BYTES_DEFAULT } from '@conclave/log';
import {
  newClusterLog,
  Member,
  memberOptions,
  type OpenedMember,
  openMember,
  SETTINGS_DEFAULT,
} from '@conclave/member';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { localPorts, LocalNetwork, MemoryHome } from '@conclave/testkit';
import { HandlerChannel } from './handler-channel.js';

const OPTIONS = memberOptions({ ...SETTINGS_DEFAULT, quotaBytes: 0 }, '3.6.0');
const SCHEDULER: Scheduler = { yieldTo: (task) => void setImmediate(task) };
const CLOCK = { monotonicMs: () => performance.now(), wallMs: () => Date.now() };
const INITIAL_MEMBERS = [{ id: 1n, name: 'm1', peerURLs: ['http://127.0.0.1:2380'] }];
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
    const random = new Random(1);
    const home = new MemoryHome({ log: SCHEDULER, state: SCHEDULER, random: random.fork() });
    const ports = { scheduler: SCHEDULER, probe: NO_PROBE, fatal };
    const identity = { clusterId: 7n, memberId: 1n, incarnation: 1n };
    const opened = await new Promise<OpenedMember>((resolve, reject) =>
      openMember(
        home,
        { identity, initialLog: newClusterLog(INITIAL_MEMBERS) },
        {
          logSegmentBytes: SEGMENT_BYTES_DEFAULT,
          store: {},
          featureSupported: FEATURE_SUPPORTED,
        },
        ports,
        (failure, member) => (member === null ? reject(failure) : resolve(member)),
      ),
    );
    const { peerFiles } = home;
    const memberPorts = { ...ports, clock: CLOCK, random, peerFiles, known: INITIAL_MEMBERS };
    const network = new LocalNetwork(SCHEDULER);
    const started = new MemoryMember(
      new Member(opened, options, localPorts(1n, network, memberPorts)),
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
