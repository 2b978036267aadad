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
