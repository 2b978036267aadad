/** Flags for bootstrap, discovery, membership and auto-compaction. */
import { SETTINGS_DEFAULT as DEFAULTS } from '@conclave/member';
import { defineFlags } from '@conclave/process';
import { IGNORED } from './support.js';

export const CLUSTERING = defineFlags([
  [
    'initial-advertise-peer-urls',
    'urls',
    DEFAULTS.advertisePeerURLs.join(),
    'Comma-separated peer URLs of this member to advertise to the rest of the cluster. If a new ' +
      'member listens for peers on 0.0.0.0, the default has the address of its host.',
  ],
  [
    'peer-fallback-host',
    'string',
    '',
    'Host that forwards connections to any member, such as a load balancer. A member that cannot ' +
      'reach a majority at their peer URLs also dials this host, on the ports of those URLs.',
  ],
  [
    'initial-cluster',
    'string',
    '',
    'Initial cluster membership, as comma-separated name=peer-URL pairs.',
  ],
  [
    'initial-cluster-state',
    'enum',
    'new',
    'Whether to bootstrap a new cluster or join an existing one.',
    { values: ['new', 'existing'] },
  ],
  [
    'initial-cluster-token',
    'string',
    'etcd-cluster',
    'Token from which the cluster and member IDs are derived at bootstrap. Use a different ' +
      'token for each cluster.',
  ],
  [
    'auto-join',
    'bool',
    false,
    'With an empty or damaged data directory, bootstrap a cluster, replace the dead member of ' +
      'this name, or join as a new member, whichever applies. Set it on every member.',
  ],
  [
    'rejoin-after-removal',
    'bool',
    false,
    'With --auto-join, a removed member keeps running idle instead of exiting. At its next start, ' +
      'it moves its data aside and joins as a new member.',
  ],
  [
    'replace-dead-after',
    'duration',
    '0s',
    'With --auto-join, remove a voting member that has been unreachable for this long once a new ' +
      'member of any name has caught up. If the cluster has the size of its discovery ' +
      'token, the removal comes first. 0 disables it. Set it on every member. It also replaces the ' +
      '15 minutes for which a host with a duplicate --name waits.',
  ],
  [
    'grow-to',
    'uint',
    0,
    'With --auto-join, the number of voting members that the cluster should have, if that is more than the ' +
      'size of its discovery token. A new member needs this flag to exceed that size.',
  ],
  [
    'advertise-client-urls',
    'urls',
    DEFAULTS.advertiseClientURLs.join(),
    'Comma-separated client URLs of this member to advertise to clients.',
  ],
  [
    'discovery',
    'string',
    '',
    'Discovery URL, including the token, used to bootstrap the cluster. With --auto-join, it can ' +
      'list the same token on several independent services, separated by commas.',
  ],
  ['discovery-proxy', 'string', '', 'HTTP proxy for requests to the --discovery URL.'],
  [
    'discovery-fallback',
    'enum',
    'exit',
    'Behavior when discovery fails. The member always exits; "proxy" is accepted for compatibility.',
    { values: ['exit', 'proxy'] },
  ],
  [
    'proxy',
    'enum',
    'off',
    'Only "off" is supported. Use conclave-gateway instead of the etcd v2 proxy.',
    { values: ['off', 'readonly', 'on'] },
  ],
  ['proxy-failure-wait', 'uint', '5000', 'the v2 proxy is not supported', IGNORED],
  ['proxy-refresh-interval', 'uint', '30000', 'the v2 proxy is not supported', IGNORED],
  ['proxy-dial-timeout', 'uint', '1000', 'the v2 proxy is not supported', IGNORED],
  ['proxy-write-timeout', 'uint', '5000', 'the v2 proxy is not supported', IGNORED],
  ['proxy-read-timeout', 'uint', '0', 'the v2 proxy is not supported', IGNORED],
  ['discovery-token', 'string', '', 'V3 discovery: token of the cluster to bootstrap.'],
  [
    'discovery-endpoints',
    'string',
    '',
    'V3 discovery: comma-separated client URLs of the etcd or Conclave cluster that stores ' +
      'the token.',
  ],
  ['discovery-dial-timeout', 'duration', '2s', 'V3 discovery: connection timeout.'],
  ['discovery-request-timeout', 'duration', '5s', 'V3 discovery: request timeout.'],
  [
    'discovery-keepalive-time',
    'duration',
    '2s',
    'V3 discovery: interval between keepalive pings. As in etcd, the effective minimum is 10s.',
  ],
  [
    'discovery-keepalive-timeout',
    'duration',
    '6s',
    '--discovery-keepalive-time also sets the ping timeout',
    IGNORED,
  ],
  [
    'discovery-insecure-transport',
    'bool',
    true,
    'V3 discovery: use http for endpoints without a scheme. Set to false to use https.',
  ],
  [
    'discovery-insecure-skip-tls-verify',
    'bool',
    false,
    'V3 discovery: skip verification of the server certificate (insecure).',
  ],
  ['discovery-cert', 'string', '', 'V3 discovery: path to the client certificate.'],
  ['discovery-key', 'string', '', 'V3 discovery: path to the client private key.'],
  [
    'discovery-cacert',
    'string',
    '',
    'V3 discovery: path to the CA bundle used to verify the server.',
    { security: true },
  ],
  ['discovery-user', 'string', '', 'V3 discovery: user name, or name:password.'],
  ['discovery-password', 'string', '', 'V3 discovery: password of --discovery-user.'],
  [
    'discovery-srv',
    'string',
    '',
    'DNS domain whose SRV records are used to bootstrap the cluster.',
  ],
  ['discovery-srv-name', 'string', '', 'Suffix of the service name in the DNS SRV query.'],
  [
    'strict-reconfig-check',
    'bool',
    DEFAULTS.strictReconfigCheck,
    'Reject membership changes that would cause a loss of quorum.',
  ],
  [
    'pre-vote',
    'bool',
    DEFAULTS.preVote,
    'Use the Raft pre-vote phase, which prevents a rejoining member from disrupting the cluster.',
  ],
  [
    'leader-priority',
    'uint',
    DEFAULTS.leaderPriority,
    'Preference for this member as the leader, from 0 to 1000. Leadership moves to the ' +
      'healthy, caught-up voting member with the highest priority.',
  ],
  [
    'auto-finalize-after',
    'string',
    `${DEFAULTS.autoFinalizeMs / 3_600_000}h`,
    'How long this member must run a new release before the cluster finalizes the upgrade by ' +
      'itself, or never. Until then, a restart with the previous release downgrades the member.',
  ],
  [
    'finalize-upgrade',
    'uint',
    0,
    'Raise older data to this feature number, although the upgrade is held or ' +
      '--auto-finalize-after is never. It cannot be undone. A member that needs this flag exits and prints it.',
  ],
  [
    'auto-compaction-mode',
    'string',
    'periodic',
    'How to interpret --auto-compaction-retention: periodic or revision.',
  ],
  [
    'auto-compaction-retention',
    'string',
    '0',
    'History retained by auto-compaction: hours or a duration in periodic mode, or a number ' +
      'of revisions in revision mode. 0 disables auto-compaction.',
  ],
  [
    'standby',
    'bool',
    false,
    'Run as a permanent learner that does not count toward --max-learners or hold up an upgrade while it is away. Implies --initial-cluster-state existing.',
  ],
  ['max-learners', 'int', DEFAULTS.maxLearners, 'Maximum number of learners in the cluster.'],
]);
