/** `move-leader`. Only the leader can transfer leadership, so it must be among the endpoints. */
import { escapeText, hexId } from '@conclave/base';
import { ClusterService, MaintenanceService, MoveLeaderResponse } from '@conclave/wire';
import type { Endpoints } from '../../shared/connection/endpoints.js';
import { ArgumentError } from '../../shared/subcommand/errors.js';
import { etcdctlCommand, onlyWord } from '../../shared/subcommand/etcdctl-command.js';
import { readMemberArgument, resolveMemberId } from '../../shared/subcommand/member-id.js';

/** An endpoint that is not the leader, and the leader that it reported, or 0 for none. */
interface Follower {
  readonly url: string;
  readonly leader: bigint;
}

export const moveLeaderCommand = etcdctlCommand({
  responseType: MoveLeaderResponse,
  read: ({ words }, call) => {
    const word = onlyWord(words, 'move-leader command needs 1 argument');
    return readMemberArgument(word, call, (reason) => reason);
  },
  run: async (member, { endpoints, printer }) => {
    const targetID = await resolveMemberId(member, endpoints);
    const followers: Follower[] = [];
    for (const url of endpoints.urls) {
      const status = await endpoints
        .requestAt(url, MaintenanceService.status, {})
        .catch(() => null);
      if (status === null) continue;
      const { leader } = status;
      if (status.header?.memberId !== leader) {
        followers.push({ url, leader });
        continue;
      }
      const response = await endpoints.requestAt(url, MaintenanceService.moveLeader, { targetID });
      return printer.show(MoveLeaderResponse, response, { leader, id: targetID });
    }
    throw new ArgumentError(
      `no leader endpoint given at [${endpoints.urls.join(' ')}]`,
      await leaderHint(endpoints, followers),
    );
  },
});

async function leaderHint(endpoints: Endpoints, followers: readonly Follower[]): Promise<string> {
  if (followers.length === 0) {
    return 'no endpoint returned its status. Run `conclavectl endpoint status` to see the errors.';
  }
  const follower = followers.find(({ leader }) => leader !== 0n);
  if (follower === undefined) {
    return 'no endpoint reports a leader. Retry after the election, or run `conclavectl doctor`.';
  }
  const list = await endpoints
    .requestAt(follower.url, ClusterService.memberList, {})
    .catch(() => null);
  const leader = list?.members.find(({ ID }) => ID === follower.leader);
  const name = leader?.name || hexId(follower.leader);
  const url = leader?.clientURLs[0] ?? 'its client URL';
  return escapeText(`the leader is ${name}. Add ${url} to --endpoints.`);
}
