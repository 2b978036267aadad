/** Opens and assembles a production `Member` with the v2 API, for tests and the simulator. */
import {
  type Done,
  Member,
  type MemberOptions,
  type MemberPorts,
  type MemberTestHooks,
  type OpenedMember,
  openMember,
} from '@conclave/member';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { V2Keys, v2Attachment } from '@conclave/v2-service';
import { LocalNetwork } from './local-network.js';
import type { MemoryHome } from './memory-home.js';

type OpenParameters = Parameters<typeof openMember>;
type Given = 'clock' | 'scheduler' | 'probe' | 'random' | 'peerFiles' | 'known' | 'fatal';

export function openMemoryMember(
  home: MemoryHome,
  bootstrap: OpenParameters[1],
  options: Partial<OpenParameters[2]>,
  ports: OpenParameters[3],
  done: Done<OpenedMember>,
): void {
  openMember(
    home,
    bootstrap,
    { logSegmentBytes: 64 * 1024, store: {}, featureSupported: FEATURE_SUPPORTED, ...options },
    { ...ports, v2: new V2Keys() },
    (failure, opened) => done(opened ?? (failure as Error)),
  );
}

/** With the default ports, the member reaches no peer, and cannot make a backup or add a member. */
export function newMemoryMember(
  opened: OpenedMember,
  options: MemberOptions,
  given: Pick<MemberPorts, Given> & Partial<MemberPorts>,
  hooks?: Partial<MemberTestHooks>,
): Member {
  const never = (): never => {
    throw new Error('this port was not passed to newMemoryMember');
  };
  const ports: MemberPorts = {
    network: (side) => new LocalNetwork(given.scheduler).join(opened.memberId, side),
    // Snapshots are not rate limited.
    later: (task) => given.scheduler.yieldTo(task),
    configuredMembers: [],
    seeds: [],
    fetchMembers: (_urls, done) => done('this member cannot fetch the member list', null),
    requestHashes: (_revision, done) => done([]),
    sha256: never,
    newBackupId: never,
    newMemberId: never,
    removed: () => undefined,
    ...given,
  };
  const member = new Member(opened, options, ports, hooks);
  member.attach(v2Attachment(member.replica));
  return member;
}
