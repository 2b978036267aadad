/** What the processes of an auto-join scenario share, and how they run the production `Joiner`. */
import type { Probe } from '@conclave/base';
import { type BootstrapFlags, type JoinStore, Joiner, type UnusableData } from '@conclave/member';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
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

export interface JoinerProcess {
  readonly host: Host;
  readonly flags: BootstrapFlags;
  readonly probe: Probe;
  readonly store: JoinStore;
  readonly unusable: UnusableData | null;
  moveAside(done: () => void): void;
}

export function newJoiner(context: JoinContext, process: JoinerProcess): Joiner {
  const { host, flags, probe, store, unusable } = process;
  const options = {
    name: flags.name,
    peerURLs: flags.advertisePeerURLs,
    token: TOKEN,
    unusable,
    feature: FEATURE_SUPPORTED,
    mayBootstrap: true,
    restores: false,
  };
  return new Joiner(options, {
    clock: host.clock,
    probe,
    store,
    transport: joinTransport(context, host),
    later: (task, ms) => host.after(ms, task),
    newIncarnation: () => context.newIncarnation(),
    resolve: (done) =>
      host.after(0, () => done({ members: flags.initialCluster, isComplete: true })),
    deriveMemberId: (urls) => memberOfURL(urls[0] ?? ''),
    deriveClusterId: (ids) => context.clusterIdOf(ids),
    chooseRestorePoint: (done) => done(null),
    moveAside: (done) => process.moveAside(done),
  });
}
