/** Connects a gateway to members, and reconnects when a link closes. */
import { randomBytes } from 'node:crypto';
import { BUSIEST_CLIENT_METRIC, type Clock } from '@conclave/base';
import type { Dial } from '@conclave/gateway';
import type { Hello, MembersFrame } from '@conclave/wire';
import { MuxClient, type MuxClientEvents } from '@conclave/call-mux';
import {
  Dialer,
  type FrameSocket,
  LINK_CALLS_PORTS,
  type LinkOptions,
  type LinkPorts,
  COMMIT_HEADER,
  PeerAddresses,
  RELEASE_HEADER,
  Notice,
  type NoticeFields,
  notifier,
  whenDrained,
} from '@conclave/peer-links';
import { CONCLAVE_COMMIT, CONCLAVE_VERSION } from '@conclave/process';
import type { Telemetry } from '@conclave/telemetry';
import type { LearnedSettings } from './learned-settings.js';

export interface GatewayDialPorts extends LinkPorts {
  readonly settings?: Pick<LearnedSettings, 'linked'>;
  readonly certificates?: { notice(): NoticeFields };
  readonly telemetry?: Pick<Telemetry, 'samples'>;
}

/** `name` identifies the gateway in the members' logs and reports. */
export function gatewayDial(options: LinkOptions, ports: GatewayDialPorts, name: string): Dial {
  const { payloadBytesMax } = options;
  // A gateway applies no log entries.
  const feature = 0;
  // Lets the console recognize one gateway in the reports of several members.
  const incarnation = randomBytes(8).readBigUInt64BE() | 1n;
  const ids = { from: 0n, to: 0n, incarnation, session: 0n };
  const headers = { [RELEASE_HEADER]: CONCLAVE_VERSION, [COMMIT_HEADER]: CONCLAVE_COMMIT };
  // Any linked member reports the addresses of the others.
  const shared = { ...ports, addresses: new PeerAddresses(ports.clock) };
  return (url, owner) => {
    const hello = (): Hello => {
      const clusterId = owner.clusterId();
      return { type: 'hello', role: 'gateway', clusterId, ...ids, feature, name, peerURLs: [] };
    };
    const target = { label: url, path: '/link', payloadBytesMax, headers, hello };
    let client: MuxClient | null = null;
    const dialer = new Dialer(options, shared, target, [url], {
      up(socket, response) {
        const link = owner.connected(response);
        if (typeof link === 'string') return link;
        const forgetSettings = ports.settings?.linked(socket.memberSettings);
        const report = (frame: MembersFrame): void => {
          notifyIgnore(link.members(frame) ? null : {});
          notifyOverload(overloadOf(ports));
          notifyMemory(memoryUsageOf(ports));
          notifyCertificates(ports.certificates?.notice() ?? null);
        };
        const events: MuxClientEvents = {
          members: repeatingReports(report, socket, options, ports.clock),
          closed(reason) {
            forgetSettings?.();
            link.closed(reason);
          },
        };
        client = new MuxClient(socket, options, events, LINK_CALLS_PORTS);
        const notifyIgnore = notifier(client, Notice.IGNORE);
        const notifyOverload = notifier(client, Notice.OVERLOAD);
        const notifyMemory = notifier(client, Notice.MEMORY);
        const notifyCertificates = notifier(client, Notice.CERTIFICATES);
        client.useLinkFrames();
        client.needsClientAddresses = socket.needsClientAddresses;
        link.up(client);
        return client;
      },
      refused: (code) => owner.refused(code),
      failed() {},
    });
    // A call in flight may be the one that has removed this member.
    const isDrained = (): boolean => client?.hasUnaryCalls !== true;
    return {
      // Deferred, because this may run inside a dialer callback.
      close: (reason) =>
        queueMicrotask(() => whenDrained(isDrained, options.drainMs, () => dialer.close(reason))),
    };
  };
}

function overloadOf({ telemetry }: GatewayDialPorts): NoticeFields {
  const [busiest] =
    telemetry?.samples(BUSIEST_CLIENT_METRIC).sort((a, b) => b.value - a.value) ?? [];
  if (busiest === undefined) return null;
  const { type = '', client = '' } = busiest.labels;
  return { type, client, share: busiest.value.toFixed(2) };
}

/** The gauge names a client only while the budget is filling up. */
function memoryUsageOf({ telemetry }: GatewayDialPorts): NoticeFields {
  const [usage] = telemetry?.samples('conclave_memory_usage_ratio') ?? [];
  const { kind = '', owner = '' } = usage?.labels ?? {};
  return usage === undefined || owner === ''
    ? null
    : { kind, owner, ratio: usage.value.toFixed(2) };
}

/**
 * Repeats a member's last report while the next one is queued behind responses that are arriving.
 * Otherwise the router would regard the member as silent, and start its transfers again elsewhere.
 */
function repeatingReports(
  report: (frame: MembersFrame) => void,
  socket: FrameSocket,
  { reportMs }: LinkOptions,
  clock: Clock,
): MuxClientEvents['members'] {
  let last: { readonly frame: MembersFrame; readonly atMs: number } | null = null;
  const members = (frame: MembersFrame): void => {
    last = { frame, atMs: clock.monotonicMs() };
    report(frame);
  };
  socket.onProgress = (nowMs) => {
    if (last !== null && nowMs - last.atMs > 2 * reportMs) members({ ...last.frame, members: [] });
  };
  return members;
}
