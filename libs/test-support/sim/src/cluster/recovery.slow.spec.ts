import type { SimMember } from './processes/member.js';
import { nextURL, peerURL } from './processes/member-settings.js';
import { ScriptedCluster } from './testing/scripted-cluster.js';

test('finishes the move of a member that missed the move of the leader', () => {
  const scripted = new ScriptedCluster(7, 3);
  const { cluster } = scripted;
  scripted.until('all members serve', () => cluster.members.every((m) => m.isServing));
  const absent = scripted.follower as SimMember;
  const moved = scripted.leader as SimMember;
  absent.crash(false);
  for (const { id } of [absent, moved]) scripted.updatePeerURL(id, nextURL(peerURL(id)));
  cluster.relocate(moved.id, [nextURL(peerURL(moved.id))]);
  scripted.until('the moved member serves', () => moved.isServing);
  scripted.moveLeader(moved.id);

  // The absent member and the leader each dial a URL at which the other does not listen.
  expect(scripted.recoverAndCheck()).toBe('');
  expect(absent.flags.advertisePeerURLs).toEqual([nextURL(peerURL(absent.id))]);
});

test('does not restart a wiped majority of the initial members after the last one has left', () => {
  const scripted = new ScriptedCluster(7, 3);
  const { cluster } = scripted;
  scripted.until('all members serve', () => cluster.members.every((m) => m.isServing));
  scripted.addLearner(4n);
  scripted.promote(4n);
  for (const id of [1n, 2n]) {
    cluster.member(id)?.wipe();
    scripted.remove(id);
  }
  scripted.remove(3n);
  scripted.until('member 3 has stopped', () => cluster.member(3n)?.host.isUp === false);

  expect(scripted.recoverAndCheck()).toBe('');
});
