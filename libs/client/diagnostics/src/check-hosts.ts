/** Checks disks, CPU, clocks, certificates, versions, addresses and access control. */
import { escapeText, hexId, shellWord } from '@conclave/base';
import {
  ENABLE_AUTHENTICATION,
  SHOW_TOP,
  SYNCHRONIZE_CLOCK,
  changeFlags,
  restart,
  updateMember,
} from './advice/actions.js';
import { advice } from './advice/advice.js';
import { checkCertificates } from './check-certificates.js';
import { checkDelays, lacksCpu } from './check-delays.js';
import { checkSettings } from './check-settings.js';
import { type ClusterFacts, type Finding, type MemberFacts, memberDisplayName } from './facts.js';
import type { MetricsText } from './metrics-text.js';
import { exampleUrl, isPlaintext, usesTls } from './url-schemes.js';

/** Metric names: the gauge for the last 10 minutes, and the fallback histogram since startup. */
const FSYNC = [
  'conclave_recent_wal_fsync_seconds',
  'etcd_disk_wal_fsync_duration_seconds',
] as const;
const LOOP = [
  'conclave_recent_event_loop_delay_seconds',
  'conclave_event_loop_delay_seconds',
] as const;
/** Slightly above the heartbeat interval, and just below a bucket bound. */
const LATENCY_WARNING_SECONDS = 0.125;
const FILES_WARNING_FRACTION = 0.8;
/** The measurement has a resolution of one second. */
const CLOCK_SKEW_MS = 3_000;

export function checkMachines(facts: ClusterFacts): readonly Finding[] {
  return [
    ...checkDelays(facts.members),
    ...facts.members.flatMap(checkResources),
    ...checkClocks(facts.members),
    ...checkCertificates(facts),
    ...checkBuilds(facts.members),
    ...checkAddresses(facts.members),
    ...facts.members.flatMap(checkPeerUrls),
    ...checkSchemes(facts.members),
    ...checkAccess(facts),
    ...checkSettings(facts),
  ];
}

function checkResources(one: MemberFacts): readonly Finding[] {
  const { metrics } = one;
  if (metrics === null) return [];
  const findings: Finding[] = [];
  const [fsync, loop] = [p99LowerBound(metrics, FSYNC), p99LowerBound(metrics, LOOP)];
  if (fsync.seconds >= LATENCY_WARNING_SECONDS && !lacksCpu(one)) {
    const first =
      loop.seconds >= fsync.seconds
        ? 'the event-loop delay may explain this, so reduce that first; otherwise '
        : '';
    findings.push({
      level: 'warning',
      code: 'slow-disk',
      what: `${memberDisplayName(one)}: p99 WAL fsync latency above ${secondsText(fsync.seconds)} (${fsync.when})`,
      why: 'write latency increases, and a leader with a slow disk gives up leadership',
      cure: restart(
        `${first}use a faster disk, or move the WAL to a dedicated disk with --wal-dir`,
      ),
    });
  }
  if (loop.seconds >= LATENCY_WARNING_SECONDS) {
    findings.push({
      level: 'warning',
      code: 'slow-cpu',
      what: `${memberDisplayName(one)}: p99 event-loop delay above ${secondsText(loop.seconds)} (${loop.when})`,
      why: 'heartbeats and all requests on this member are delayed',
      cure: advice`allocate more CPU or reduce the load; ${SHOW_TOP} shows the busiest clients`,
    });
  }
  const [open, most] = [metrics.value('process_open_fds'), metrics.value('process_max_fds')];
  if (open !== null && most !== null && most > 0 && open >= FILES_WARNING_FRACTION * most) {
    findings.push({
      level: 'warning',
      code: 'few-files',
      what: `${memberDisplayName(one)} is using ${open} of ${most} file descriptors`,
      why: 'new client connections fail once the limit is reached',
      cure: restart(
        'raise the limit (LimitNOFILE= in the systemd unit, or ulimit -n) and restart the member',
      ),
    });
  }
  return findings;
}

/** Returns a lower bound for the p99, and the period that it covers. */
function p99LowerBound(
  metrics: MetricsText,
  [recent, sinceStart]: typeof FSYNC | typeof LOOP,
): { readonly seconds: number; readonly when: string } {
  const seconds = metrics.value(recent);
  if (seconds !== null) return { seconds, when: 'last 10 min' };
  return { seconds: metrics.quantileLowerBound(sinceStart, 0.99) ?? 0, when: 'since startup' };
}

function secondsText(seconds: number): string {
  return seconds < 1 ? `${Math.round(seconds * 1_000)} ms` : `${seconds.toFixed(1)} s`;
}

function checkClocks(members: readonly MemberFacts[]): readonly Finding[] {
  const known = members.flatMap((one) => (one.clockMs === null ? [] : [{ one, ms: one.clockMs }]));
  const [first, ...rest] = known.toSorted((a, b) => a.ms - b.ms);
  const last = rest.at(-1);
  if (first === undefined || last === undefined || last.ms - first.ms < CLOCK_SKEW_MS) return [];
  const seconds = Math.round((last.ms - first.ms) / 1_000);
  return [
    {
      level: 'warning',
      code: 'clocks-apart',
      what: `the clocks of ${memberDisplayName(first.one)} and ${memberDisplayName(last.one)} differ by about ${seconds} s`,
      why: 'clock skew affects certificate and token expiry, and makes logs hard to correlate',
      cure: advice`enable time synchronization on every host: ${SYNCHRONIZE_CLOCK}`,
    },
  ];
}

function checkBuilds(members: readonly MemberFacts[]): readonly Finding[] {
  const builds = new Map<string, string[]>();
  const versions = new Set<string>();
  const releases = new Set<string>();
  for (const one of members) {
    if (one.status === null) continue;
    const { version } = one.status;
    const feature = one.metrics?.value('conclave_supported_feature_number') ?? null;
    versions.add(version);
    // Status returns the version of the etcd API.
    const release = one.metrics?.label('conclave_build_info', 'version') ?? 'unknown';
    const build =
      feature === null
        ? `etcd API ${version}`
        : `Conclave ${release}, feature number ${feature}, etcd API ${version}`;
    if (feature !== null) releases.add(`${release} ${feature}`);
    builds.set(build, [...(builds.get(build) ?? []), memberDisplayName(one)]);
  }
  // API versions and releases are compared separately, because a member's metrics may be
  // missing.
  if (versions.size < 2 && releases.size < 2) return [];
  const each = [...builds].map(([build, names]) => `${names.join(', ')}: ${build}`);
  return [
    {
      level: 'warning',
      code: 'versions-differ',
      what: `members run different versions (${each.join('; ')})`,
      why: 'the older members lack fixes, and new features stay disabled until every member supports them',
      cure: restart(
        'finish the rolling upgrade, one member at a time (see docs/guides/operators/upgrade.md)',
      ),
    },
  ];
}

function isLoopback(url: string): boolean {
  const [, host = ''] = /^\w+:\/\/(\[[^\]]*\]|[^:/?#]*)/.exec(url) ?? [];
  return /^(localhost|127\.[\d.]+|\[::1\])$/i.test(host);
}

function checkAddresses(members: readonly MemberFacts[]): readonly Finding[] {
  const urls = members.flatMap(({ member, url }) => [
    ...member.peerURLs,
    ...member.clientURLs,
    ...(url === null ? [] : [url]),
  ]);
  // A cluster that uses only loopback addresses is intentionally local.
  if (urls.every(isLoopback)) return [];
  const listed = members.map(({ member }) => member);
  return members.flatMap((one): Finding[] => {
    const { ID, peerURLs, clientURLs } = one.member;
    const peers = members.length > 1 ? peerURLs.filter(isLoopback) : [];
    const clients = clientURLs.filter(isLoopback);
    if (peers.length + clients.length === 0) return [];
    const update = updateMember(hexId(ID), exampleUrl(listed, 'peerURLs', 'ADDRESS'));
    return [
      {
        level: 'warning',
        code: 'localhost-urls',
        what: `${memberDisplayName(one)} advertises loopback URLs: ${[...peers, ...clients].join(', ')}`,
        why: 'peers and clients on other hosts cannot connect to these URLs',
        cure:
          peers.length > 0
            ? advice`run: ${update}; then ${changeFlags('restart the member with that URL in --listen-peer-urls and --initial-advertise-peer-urls')}`
            : changeFlags(
                `restart the member with --advertise-client-urls ${exampleUrl([one.member], 'clientURLs', 'ADDRESS')}`,
              ),
      },
    ];
  });
}

function checkPeerUrls(one: MemberFacts): readonly Finding[] {
  const label = one.metrics?.label('conclave_server_peer_url_mismatch', 'configured_urls') ?? null;
  if (label === null) return [];
  const [configured, registered] = [escapeText(label), escapeText(one.member.peerURLs.join())];
  return [
    {
      level: 'warning',
      code: 'peer-url-mismatch',
      what: `${memberDisplayName(one)} is configured for ${configured}, and cannot reach itself at its registered peer URL ${registered}`,
      why: 'new members and gateways use the registered URL, so they may be unable to connect',
      cure: advice`${changeFlags(`restart the member with --initial-advertise-peer-urls ${shellWord(registered)} and matching --listen-peer-urls`)}; or run: ${updateMember(hexId(one.member.ID), shellWord(configured))}`,
    },
  ];
}

/** A plaintext client URL on a loopback address is not reachable from the network. */
function checkSchemes(members: readonly MemberFacts[]): readonly Finding[] {
  const hasPeerTls = members.some(({ member }) => member.peerURLs.some(usesTls));
  const hasClientTls = members.some(({ member }) => member.clientURLs.some(usesTls));
  return members.flatMap((one): Finding[] => {
    const { ID, peerURLs, clientURLs } = one.member;
    const peers = hasPeerTls ? peerURLs.filter(isPlaintext) : [];
    const lacksClientTls = hasClientTls && !clientURLs.some(usesTls);
    const clients = clientURLs.filter(
      (url) => lacksClientTls && isPlaintext(url) && !isLoopback(url),
    );
    const finding = (kind: string, urls: readonly string[]) =>
      ({
        level: 'warning',
        code: 'mixed-tls',
        what: `${memberDisplayName(one)} has a ${kind} URL without TLS, although the cluster uses TLS: ${escapeText(urls.join(', '))}`,
      }) as const;
    const secured = peerURLs.map((url) => url.replace(/^http:/i, 'https:'));
    const urls = shellWord(escapeText([...new Set(secured)].join()));
    const peerFinding = {
      ...finding('peer', peers),
      why: 'replication is not encrypted, and any host that can connect to this URL has full access to the data',
      cure: advice`run: ${updateMember(hexId(ID), urls)}; then ${changeFlags('restart the member with https peer URLs and the peer TLS flags of the other members')}`,
    };
    const clientFinding = {
      ...finding('client', clients),
      why: 'passwords and data are not encrypted at this URL, and no client certificate is required',
      cure: changeFlags(
        'restart the member with https client URLs and the TLS flags of the other members',
      ),
    };
    return [
      ...(peers.length > 0 ? [peerFinding] : []),
      ...(clients.length > 0 ? [clientFinding] : []),
    ];
  });
}

function checkAccess({
  members,
  authEnabled,
  showedCertificate,
}: ClusterFacts): readonly Finding[] {
  const open = members.filter(({ url, member }) => {
    return url !== null && [...member.clientURLs, url].some((one) => !isLoopback(one));
  });
  if (authEnabled !== false || showedCertificate || open.length === 0) return [];
  return [
    {
      level: 'warning',
      code: 'open-to-all',
      what: `authentication is disabled on ${open.map(memberDisplayName).join(', ')}`,
      why: 'any client that can connect can read, change and delete all data',
      cure: advice`create a user for each application, then run: ${ENABLE_AUTHENTICATION}; clients without credentials are then rejected. Alternatively, require client certificates with --client-cert-auth (see docs/guides/operators/security.md)`,
    },
  ];
}
