/** What the processes of an auto-join scenario share, and how they run the production `Startup`. */
import type { Probe } from '@conclave/base';
import { Startup, type StartupDisk } from '@conclave/member';
import type { BootstrapFlags } from '@conclave/recovery';
import { ISOLATED_STARTUP, START_FLAGS } from '@conclave/testkit';
import type { Host } from '../processes/host.js';
import { memberOfURL } from '../processes/member-settings.js';
import type { JoinChecker } from './join-checker.js';
import { type JoinNetwork, joinTransport } from './join-transport.js';

export const TOKEN = 'simulated';

export interface JoinContext extends JoinNetwork {
  readonly checker: JoinChecker;
  /** Small and unique, because a learner's incarnation becomes its ID. */
  newIncarnation(): bigint;
  clusterIdOf(memberIds: readonly bigint[]): bigint;
}

export interface JoiningProcess {
  readonly host: Host;
  readonly flags: BootstrapFlags;
  readonly probe: Probe;
  readonly disk: StartupDisk;
}

export function newStartup(
  context: JoinContext,
  { host, flags, probe, disk }: JoiningProcess,
): Startup {
  return new Startup(
    { ...START_FLAGS, ...flags, joinToken: TOKEN, autoJoin: { rejoinsAfterRemoval: false } },
    {
      ...ISOLATED_STARTUP,
      clock: host.clock,
      probe,
      disk,
      transport: joinTransport(context, host),
      later: (task, ms) => host.after(ms, task),
      newIncarnation: () => context.newIncarnation(),
      resolve: (done) =>
        host.after(0, () => done({ members: flags.initialCluster, isComplete: true })),
      deriveMemberId: (urls) => memberOfURL(urls[0] ?? ''),
      deriveClusterId: (ids) => context.clusterIdOf(ids),
    },
  );
}
