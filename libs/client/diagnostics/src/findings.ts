/** Runs every health check. `conclavectl doctor` and the console both use this. */
import type { Survey } from '@conclave/recovery';
import { recoverCommands, runDoctor } from './advice/actions.js';
import { advice, adviceText, renderAdvice } from './advice/advice.js';
import { checkClientMemory } from './check-client-memory.js';
import { checkFeed } from './check-feed.js';
import { checkEntryPoints } from './check-gateways.js';
import { checkMachines } from './check-hosts.js';
import { checkMembers } from './check-members.js';
import { RECOVERY_ADVICE, checkForks, withholdUnsafeAdvice } from './check-quorum.js';
import { checkState } from './check-state.js';
import { checkOverload } from './check-overload.js';
import { checkProbes, checkStatusErrors } from './check-writes.js';
import type {
  ClusterFacts,
  Diagnosis,
  EndpointFacts,
  Finding,
  FindingLevel,
  SilentEndpoint,
} from './facts.js';
import { checkQuotas } from './prefix-quotas.js';
import { checkUpgrade } from './upgrade.js';
import { PROCESS, type ServiceCommands } from './advice/service-commands.js';
import { correctRestartAdvice } from './recovery/restart-advice.js';

/** In ascending order of severity. */
export const LEVELS: readonly FindingLevel[] = ['note', 'warning', 'trouble'];

/**
 * Returns the findings in descending order of severity. `surveyed` has the findings from the members'
 * log positions, which are added unless the facts show the same.
 */
export function diagnoseCluster(
  facts: ClusterFacts | EndpointFacts,
  surveyed: readonly Finding[] = [],
  service = PROCESS,
  survey?: Survey,
): readonly Diagnosis[] {
  const found = checkFacts(
    facts,
    surveyed.some(({ level }) => level === 'trouble'),
  );
  const added = surveyed.filter(({ code }) => !found.some((one) => one.code === code));
  const safe = withholdUnsafeAdvice([...added, ...found]);
  const all = (survey ? correctRestartAdvice(safe, survey) : safe).map((one) =>
    renderFinding(one, service),
  );
  return all.toSorted((a, b) => LEVELS.indexOf(b.level) - LEVELS.indexOf(a.level));
}

function renderFinding(finding: Finding, service: ServiceCommands): Diagnosis {
  const { cure, rejoins, code } = finding;
  const rendered = {
    ...finding,
    cure: adviceText(cure, service),
    parts: renderAdvice(cure, service),
  };
  // The member cannot see by itself that its hash differs.
  const args = code === 'hash-differs' ? 'rejoin --accept needless' : 'rejoin';
  return rejoins === undefined
    ? rendered
    : { ...rendered, commands: recoverCommands(service, rejoins, args) };
}

function checkFacts(facts: ClusterFacts | EndpointFacts, isExplained: boolean): readonly Finding[] {
  const silent = facts.silent.filter(({ url }) => !isMemberUrl(url, facts));
  if (!('members' in facts)) {
    return [
      ...(facts.leaderless ?? []).map(leaderlessEndpoint),
      ...(isExplained ? [] : silent.map((one) => noAnswer(one, facts))),
    ];
  }
  const known = [
    ...checkForks(facts.members),
    ...checkMembers(facts),
    ...checkStatusErrors(facts),
    ...checkOverload(facts),
    ...checkState(facts),
    ...checkClientMemory(facts),
    ...checkQuotas(facts),
    ...checkFeed(facts),
    ...checkEntryPoints(facts),
    ...checkUpgrade(facts.members),
  ];
  return [
    ...known,
    ...checkProbes(facts, known),
    ...checkMachines(facts),
    ...silent.map(silentFinding),
  ];
}

function silentFinding({ url, fault, cause }: SilentEndpoint): Finding {
  const finding = { level: 'warning', code: 'silent-endpoint' } as const;
  switch (cause) {
    case 'certificate-revoked':
      return {
        ...finding,
        what: `endpoint ${url} rejects this client: ${fault}`,
        why: 'the server is running, but this client certificate is revoked',
        cure: 'issue a new certificate for this user, or set --cert and --key to a valid one',
      };
    case 'no-usable-member':
      return {
        ...finding,
        what: `endpoint ${url} is a running gateway, but has no usable member`,
        why: 'requests through it fail, because the members are down or unreachable from it, or because it ignores them',
        cure: "read the gateway's log, which shows why it does not use the members",
      };
    default:
      return {
        ...finding,
        what: `endpoint ${url} is unreachable: ${fault}`,
        why: 'clients that use this endpoint cannot connect',
        cure: 'set --endpoints or ETCDCTL_ENDPOINTS to the client URL of a running member or gateway',
      };
  }
}

function noAnswer(silent: SilentEndpoint, { hasPeerUrls, hasDataDirs }: EndpointFacts): Finding {
  const critical: Finding = { ...silentFinding(silent), level: 'trouble', code: 'no-answer' };
  if (silent.cause === 'certificate-revoked') return critical;
  const next = hasPeerUrls ? '' : advice`, or try: ${runDoctor('--peer-urls URLS')}`;
  if (silent.cause === 'no-usable-member') {
    const cure = advice`${critical.cure}; run doctor again with --endpoints set to the client URLs of the members${next}`;
    return { ...critical, cure };
  }
  const exited = hasDataDirs
    ? ''
    : '; if the members exit because of their data, run doctor on their hosts with --data-dir';
  const cure = advice`${critical.cure}${exited}; a member that is still starting, or has started without a quorum, listens only on its peer URL, so read its log${next}`;
  return { ...critical, cure };
}

function leaderlessEndpoint(url: string): Finding {
  return {
    level: 'trouble',
    code: 'no-leader',
    rejectsWrites: 'member',
    what: `endpoint ${url} is running, but has no leader`,
    why: 'writes, linearizable reads and logins fail there, so the other checks could not run',
    cure: advice`repair the network, or restart the failed members with their existing data directories; ${RECOVERY_ADVICE}`,
  };
}

/** The name under which a level is displayed. */
export function levelLabel(level: FindingLevel): string {
  return level === 'trouble' ? 'critical' : level;
}

/** Returns a summary if any finding shows that writes fail, and null otherwise. */
export function describeWriteOutage(findings: readonly Finding[]): string | null {
  const scopes = findings.map(({ rejectsWrites }) => rejectsWrites);
  if (scopes.includes('cluster')) return 'the cluster rejects writes';
  return scopes.includes('member') ? 'writes fail on at least one member' : null;
}

const INTERRUPTIONS: Partial<Record<Finding['code'], string>> = {
  'feed-interrupted': 'the change feed is not publishing',
  'gateways-missing': 'not all gateways are connected',
};

/** Summarizes the notes that contradict an unqualified "healthy". Returns null if there are none. */
export function describeInterruptions(findings: readonly Finding[]): string | null {
  return findings.flatMap(({ code }) => INTERRUPTIONS[code] ?? []).join(' and ') || null;
}

/** An unreachable member already has a more specific finding. */
function isMemberUrl(url: string, facts: ClusterFacts | EndpointFacts): boolean {
  if (!('members' in facts)) return false;
  return facts.members.some(({ member }) => member.clientURLs.includes(url));
}
