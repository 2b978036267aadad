/** A local cluster of Conclave or etcd whose members can be killed, restarted, added and removed. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { Fleet, type Gateway, type ProcessRecord, freePorts } from '../fleet.mjs';
import { peakResidentMib } from '../resource-usage.mjs';
import { Channel } from './channel.js';
import { messageOf, waitUntil } from './polling.js';
import { addLearner, changeMember, currentRevision } from './requests.js';

export interface Program {
  readonly command: readonly string[];
  readonly flags: readonly string[];
  /** Returns additional environment variables for the member with this data directory. */
  readonly environment?: (directory: string) => Record<string, string>;
  /** If set, each member also logs to a file in this directory. */
  readonly logDirectory?: string;
}

interface Address {
  readonly port: number;
  readonly peerUrl: string;
}

const QUOTA_BYTES = 2 ** 37;
const RETRY_TIMEOUT_MS = 300_000;
const CATCH_UP_POLL_MS = 100;
const BLOCK_BYTES = 512;

export class Member {
  readonly channel: Channel;
  /** True while the process is down on purpose. */
  isKilled = false;
  #earlierPeakMib = 0;

  constructor(
    readonly name: string,
    readonly address: Address,
    readonly directory: string,
    readonly child: ProcessRecord,
  ) {
    this.channel = new Channel(address.port);
  }

  get pid(): number {
    return this.child.process.pid!;
  }

  /** Returns the peak resident memory of this process, and of earlier ones if it was called for them. */
  peakMib(): number {
    this.#earlierPeakMib = Math.max(this.#earlierPeakMib, peakResidentMib(this.pid));
    return this.#earlierPeakMib;
  }

  /** Returns the allocated size of the data directory. Hard links count once. */
  diskMb(): number {
    const blocks = new Map<number, number>();
    const visit = (file: string): void => {
      try {
        const stat = fs.lstatSync(file);
        blocks.set(stat.ino, stat.blocks);
        if (stat.isDirectory())
          for (const name of fs.readdirSync(file)) visit(path.join(file, name));
      } catch (error) {
        // The member deletes files while it runs.
        if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
      }
    };
    visit(this.directory);
    return ([...blocks.values()].reduce((sum, one) => sum + one, 0) * BLOCK_BYTES) / 1e6;
  }
}

export class Cluster {
  readonly members: Member[] = [];
  readonly #fleet: Fleet;
  readonly #program: Program;
  #started = 0;
  #isStopped = false;

  /** `stop` removes `directory`. */
  constructor(directory: string, program: Program) {
    this.#fleet = new Fleet(directory);
    this.#program = program;
  }

  async bootstrap(count: number): Promise<void> {
    const addresses = await freeAddresses(count);
    const initial = addresses.map(({ peerUrl }, i) => `m${i + 1}=${peerUrl}`);
    for (const address of addresses) this.#start(address, initial, 'new');
    for (const member of this.members) await this.#serving(member);
  }

  /** Starts a gateway of the same Conclave build in front of the members. */
  async startGateway(): Promise<Gateway> {
    const members = this.members.map(({ address }) => address);
    const gateways: Gateway[] = [];
    const ports = await freePorts(1);
    this.assertRunning();
    this.#fleet.gateways({ command: this.#program.command, members, gateways }, 1, ports);
    await this.#fleet.healthy();
    return gateways[0]!;
  }

  async kill(member: Member): Promise<void> {
    this.assertRunning();
    member.peakMib();
    member.isKilled = true;
    await this.#fleet.kill(member.child);
  }

  /** Starts a killed member, and resolves when it serves a linearizable read. */
  async restart(member: Member): Promise<void> {
    this.assertRunning();
    this.#fleet.resume(member.child);
    member.isKilled = false;
    await this.#serving(member);
  }

  /** Adds a learner with an empty data directory. The first member must be running. */
  async addLearner(reused?: Address): Promise<{ member: Member; id: bigint }> {
    const address = reused ?? (await freeAddresses(1))[0]!;
    const { channel } = this.members[0]!;
    const id = await this.retry('adding a member', () => addLearner(channel, address.peerUrl));
    const initial = this.members.map((one) => `${one.name}=${one.address.peerUrl}`);
    initial.push(`m${this.#started + 1}=${address.peerUrl}`);
    return { member: this.#start(address, initial, 'existing'), id };
  }

  /** Resolves when `member` serves reads and is at most one polling interval behind the cluster. */
  async caughtUp(member: Member): Promise<void> {
    let target = Infinity;
    const check = async (): Promise<void> => {
      const [revision, wanted] = [await currentRevision(member.channel, true), target];
      // A linearizable read would count as client load, and could slow down the transfer.
      target = await currentRevision(this.members[0]!.channel, true);
      if (revision < wanted) throw new Error(`it is at revision ${revision} of ${target}`);
    };
    await this.retry(`catching up ${member.name}`, check, CATCH_UP_POLL_MS);
  }

  /** Kills a member, removes it from the cluster and deletes its data. */
  async remove(member: Member, id: bigint): Promise<void> {
    await this.kill(member);
    member.channel.close();
    this.members.splice(this.members.indexOf(member), 1);
    await this.retry(`removing ${member.name}`, async () => {
      await changeMember(this.members[0]!.channel, 'Cluster/MemberRemove', id).catch((error) => {
        // An earlier attempt may have succeeded without a response.
        if (!messageOf(error).includes('member not found')) throw error;
      });
    });
    await fs.promises.rm(member.directory, { recursive: true, force: true });
  }

  /** Repeats `attempt` until it resolves. Rejects after a timeout, or if a member has exited. */
  async retry<T>(what: string, attempt: () => Promise<T>, pauseMs?: number): Promise<T> {
    let result!: T;
    let lastError = '';
    const succeeds = async (): Promise<boolean> => {
      this.assertRunning();
      try {
        result = await attempt();
        return true;
      } catch (error) {
        lastError = messageOf(error);
        return false;
      }
    };
    if (await waitUntil(succeeds, RETRY_TIMEOUT_MS, pauseMs)) return result;
    throw new Error(`${what} timed out: ${lastError}`);
  }

  /** Throws if a member has exited without being killed. */
  assertRunning(): void {
    if (this.#isStopped) throw new Error('the cluster was stopped');
    for (const { name, child, isKilled } of this.members) {
      if (isKilled || child.ended === null) continue;
      throw new Error(`${name} exited (${child.ended}): ${child.output}`);
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const { channel } of this.members) channel.close();
    await Promise.all(this.members.map(({ child }) => this.#fleet.kill(child)));
    await this.#fleet.stop();
  }

  #start(address: Address, initial: readonly string[], state: 'new' | 'existing'): Member {
    this.assertRunning();
    const name = `m${++this.#started}`;
    const flags = [
      ...['--initial-cluster', initial.join(','), '--initial-cluster-state', state],
      ...['--quota-backend-bytes', String(QUOTA_BYTES), ...this.#program.flags],
    ];
    const { logDirectory } = this.#program;
    if (logDirectory) flags.push('--log-outputs', `stderr,${path.join(logDirectory, name)}.log`);
    const directory = path.join(this.#fleet.directory, name);
    const env = this.#program.environment?.(directory) ?? {};
    const child = this.#fleet.member({ name, ...address }, { ...this.#program, flags, env });
    const member = new Member(name, address, directory, child);
    this.members.push(member);
    return member;
  }

  async #serving({ name, channel }: Member): Promise<void> {
    await this.retry(`starting ${name}`, () => currentRevision(channel));
  }
}

async function freeAddresses(count: number): Promise<Address[]> {
  const ports = await freePorts(2 * count);
  return Array.from({ length: count }, (_, i) => ({
    port: ports[2 * i]!,
    peerUrl: `http://127.0.0.1:${ports[2 * i + 1]}`,
  }));
}
