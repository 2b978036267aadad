/**
 * etcd's `/v2/stats/self`, `/v2/stats/leader` and `/v2/stats/store`, with the fields that apply to
 * Conclave.
 */
import { hexId, quoteText } from '@conclave/base';
import { timeText } from '@conclave/v2';
import { V2StatsRequest, V2StatsResponse } from '@conclave/wire';
import type { ApiContext } from '../context.js';
import type { UnaryCall } from '../call/unary-call.js';

const NS_PER_MS = 1_000_000n;

export function v2Stats(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { name } = V2StatsRequest.decode(body);
  const json = name === 'store' ? store(api) : name === 'leader' ? leader(api) : self(api);
  call.reply(V2StatsResponse.encode({ json }));
}

function self({ replica, v2Times }: ApiContext): string {
  const { machine, memberId, leaderId } = replica;
  const name = machine.members.find(({ id }) => id === memberId)?.name ?? '';
  const { startedMs, leaderSinceMs } = v2Times;
  const uptime = uptimeText(replica.clock.wallMs() - leaderSinceMs);
  return (
    `{"name":${quoteText(name)},"id":"${hexId(memberId)}",` +
    `"state":"${replica.isLeader ? 'StateLeader' : 'StateFollower'}",` +
    `"startTime":"${wallText(startedMs)}","leaderInfo":{"leader":"${hexId(leaderId)}",` +
    `"uptime":"${uptime}","startTime":"${wallText(leaderSinceMs)}"}}`
  );
}

/** Returns an empty string if this member is not the leader. */
function leader({ replica }: ApiContext): string {
  if (!replica.isLeader) return '';
  const { machine, memberId } = replica;
  const others = machine.members.filter(({ id }) => id !== memberId);
  const followers = others.map(({ id }) => `"${hexId(id)}":{}`).join(',');
  return `{"leader":"${hexId(memberId)}","followers":{${followers}}}`;
}

function store({ replica, v2Times }: ApiContext): string {
  const { counts, waits } = replica.machine.v2;
  const { gets } = v2Times;
  return JSON.stringify({
    getsSuccess: gets.success,
    getsFail: gets.fail,
    setsSuccess: counts.setsSuccess,
    setsFail: counts.setsFail,
    deleteSuccess: counts.deleteSuccess,
    deleteFail: counts.deleteFail,
    updateSuccess: counts.updateSuccess,
    updateFail: counts.updateFail,
    createSuccess: counts.createSuccess,
    createFail: counts.createFail,
    compareAndSwapSuccess: counts.compareAndSwapSuccess,
    compareAndSwapFail: counts.compareAndSwapFail,
    compareAndDeleteSuccess: counts.compareAndDeleteSuccess,
    compareAndDeleteFail: counts.compareAndDeleteFail,
    expireCount: counts.expireCount,
    watchers: waits.size,
  });
}

/** Formats a duration as Go does, for example `1h2m3.5s`. */
function uptimeText(ms: number): string {
  const hours = Math.floor(ms / 3_600_000);
  const minutes = Math.floor(ms / 60_000) % 60;
  const seconds = `${(ms % 60_000) / 1_000}s`;
  if (hours > 0) return `${hours}h${minutes}m${seconds}`;
  return minutes > 0 ? `${minutes}m${seconds}` : seconds;
}

function wallText(ms: number): string {
  return timeText(BigInt(Math.floor(ms)) * NS_PER_MS);
}
