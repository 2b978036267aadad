/** Checks that gateways are connected and use the members, and that no TLS migration is unfinished. */
import { restart } from './advice/actions.js';
import {
  type ClusterFacts,
  type Finding,
  type MemberFacts,
  memberDisplayName,
  serversOf,
} from './facts.js';
import { isPlaintext } from './url-schemes.js';
import { listOf } from './wording.js';

/** After this time, the gateways count as retired. */
const RETIRED_MS = 24 * 3_600_000;
/** A refused process tries again much sooner. */
const REFUSED_MS = 60_000;

export function checkEntryPoints(facts: ClusterFacts): readonly Finding[] {
  return [
    ...checkGateways(facts),
    ...checkGatewayTimelines(facts),
    ...checkGatewayCount(facts),
    ...checkServerProof(facts),
    ...checkPlaintext(facts),
  ];
}

function checkGateways({ members, expectsGateways, nowMs }: ClusterFacts): Finding[] {
  const reporting = members.flatMap(({ metrics }) => metrics ?? []);
  // etcd has no such metric.
  if (
    reporting.length === 0 ||
    reporting.some((one) => one.value('conclave_server_gateways') !== 0)
  )
    return [];
  const seen = reporting.map(
    (one) => one.value('conclave_server_gateways_last_seen_timestamp_seconds') ?? 0,
  );
  if (!expectsGateways && nowMs - 1_000 * Math.max(...seen) > RETIRED_MS) return [];
  const retired = expectsGateways
    ? ''
    : '. If they were removed on purpose, this finding ends after a day';
  return [
    {
      level: 'warning',
      code: 'gateways-gone',
      what: 'no gateway is connected to the cluster',
      why: 'clients that use a gateway cannot read or write',
      cure: `start the gateways; if they are running, their logs show why they cannot connect${retired}`,
    },
  ];
}

/** A member without the metric runs the previous release, which requires no proof yet. */
function checkServerProof({ members, authEnabled, nowMs }: ClusterFacts): Finding[] {
  const refusedAt = ({ metrics }: MemberFacts): number | null =>
    metrics?.value('conclave_server_unproven_peer_refused_timestamp_seconds') ?? null;
  const gatewaysOf = ({ metrics }: MemberFacts) => metrics?.value('conclave_server_gateways');
  const refusing = members.filter((one) => nowMs - 1_000 * (refusedAt(one) ?? 0) < REFUSED_MS);
  const blocked = members.filter(({ metrics }) =>
    metrics?.value('conclave_server_auto_join_blocked'),
  );
  // etcd has neither metric.
  const older = members.filter(
    (one) => refusedAt(one) === null && typeof gatewaysOf(one) === 'number',
  );
  const finding = {
    code: 'gateway-unproven',
    why: 'with authentication, gateways and members that join automatically must prove that they are servers',
    cure: restart(
      'use the certificates of `conclavectl certs init`, or set --peer-cert-allowed-cn on the members; if only servers can ' +
        'reach the peer ports, set CONCLAVE_PEER_NETWORK_TRUSTED=true, or its key in a config file, instead (see docs/guides/operators/security.md#protect-the-peer-port)',
    ),
  } as const;
  if (refusing.length > 0) {
    const what = `a gateway or an automatic join is refused by ${listOf(refusing.map(memberDisplayName))}`;
    return [{ ...finding, level: 'warning', what }];
  }
  if (blocked.length > 0) {
    const what = `${listOf(blocked.map(memberDisplayName))} would refuse the automatic replacement of a member`;
    return [{ ...finding, level: 'warning', what }];
  }
  if (authEnabled !== true || older.length === 0) return [];
  const names = listOf(older.map(memberDisplayName));
  if (older.some((one) => gatewaysOf(one) && one.member.peerURLs.some(isPlaintext))) {
    const what = `after the upgrade, ${names} will refuse the gateways, which connect without TLS, unless the peer network is trusted; that setting shows only after the upgrade`;
    return [{ ...finding, level: 'warning', what }];
  }
  const what = `after the upgrade, ${names} may refuse gateways and automatic joins; \`conclave-node --dry-run\` of the new release checks that`;
  return [{ ...finding, level: 'note', what }];
}

function checkGatewayTimelines({ members }: ClusterFacts): Finding[] {
  const ignored = members.filter(({ metrics }) =>
    metrics?.value('conclave_server_gateways_forked'),
  );
  if (ignored.length === 0) return [];
  return [
    {
      level: 'trouble',
      code: 'gateway-forked',
      what: `a gateway ignores ${listOf(ignored.map(memberDisplayName))}, because it has served another timeline of this cluster, or cannot determine whether this is its cluster`,
      why: 'its clients time out or use other members, and the writes of that timeline may be missing here, as after a second bootstrap or reverted disks',
      cure:
        'if the gateway logs that an endpoint may belong to an unrelated cluster, correct its --endpoints or its discovery token, as that message advises. ' +
        'If it does not, and the members have the data that you want to serve, stop any other members that the gateway uses, and restart the gateway and its clients; ' +
        'otherwise, stop the members, and restore their data directories or a backup',
    },
  ];
}

/** This is only a note, because no member records for how long a single gateway has been absent. */
function checkGatewayCount({ members, hasGatewayPerMember }: ClusterFacts): Finding[] {
  if (!hasGatewayPerMember) return [];
  // An unreachable member has its own finding, and its host may be down.
  const counts = members.flatMap(({ metrics }) => metrics?.value('conclave_server_gateways') ?? []);
  const connected = Math.max(0, ...counts);
  if (connected === 0 || connected >= counts.length) return [];
  return [
    {
      level: 'note',
      code: 'gateways-missing',
      what: `only ${connected} of ${counts.length} running hosts ${connected === 1 ? 'has' : 'have'} a connected gateway`,
      why: 'clients that use only the gateway of another host cannot read or write',
      cure: 'unless a host is starting or being updated, run `docker compose up -d` on each host; if its gateway is running, its log shows why it cannot connect',
    },
  ];
}

function checkPlaintext(facts: ClusterFacts): Finding[] {
  const open = serversOf(facts).filter(({ metrics }) =>
    metrics?.all('conclave_tls_accepts_plaintext').some(({ value }) => value === 1),
  );
  if (open.length === 0) return [];
  return [
    {
      level: 'warning',
      code: 'accepts-plaintext',
      what: `connections without TLS are still accepted by ${listOf(open.map(({ name }) => name))}`,
      why: 'they are not encrypted and need no certificate; on a peer port, any host that can connect has full access to the data',
      cure: restart(
        'when all clients use https, finish the migration on the members and gateways (see "Enable TLS in a running cluster" in docs/guides/operators/security.md)',
      ),
    },
  ];
}
