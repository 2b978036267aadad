/**
 * `conclavectl doctor`: checks a cluster's health and recommends an action for each finding.
 *
 * It changes no data. Exit codes follow the Nagios convention: 0 OK, 1 warning, 2 critical, 3 unknown.
 */
import { shellWord } from '@conclave/base';
import {
  type ClusterFacts,
  type Diagnosis,
  type EndpointFacts,
  type Finding,
  type FindingLevel,
  LEVELS,
  type ServiceCommands,
  continuousBackup,
  describeInterruptions,
  describeWriteOutage,
  diagnoseCluster,
  lacksQuorum,
  levelLabel,
  plural,
  surveyFindings,
  verifiedText,
} from '@conclave/diagnostics';
import { safeJson } from '@conclave/diff-export';
import { minimizeMemory } from '@conclave/process';
import { type RecoveryPlan, type Survey, planRecovery } from '@conclave/recovery';
import { EtcdError } from '@conclave/wire';
import {
  type ConnectionSettings,
  endpointNames,
  prefixedFlags,
  readConnection,
} from '../../shared/connection/connection-settings.js';
import { withinContainerMemory } from '../../shared/container-memory.js';
import { readArchiveSource } from '../../shared/flags/archive-flags.js';
import { UsageError, failureText, orUsageError } from '../../shared/subcommand/errors.js';
import { type NativeContext, nativeCommand } from '../../shared/subcommand/native-command.js';
import type { Colours } from '../../shared/terminal/output.js';
import { promptSecret } from '../../shared/terminal/standard-input.js';
import { isMemoryTight } from '../../shared/tight-memory.js';
import { composeFindings } from '../compose/host-findings.js';
import { BoundedEndpoints, Deadline } from './deadline.js';
import { failedCheck } from './failed-check.js';
import { DOCTOR } from './flags.js';
import {
  type Deployment,
  deploymentJson,
  deploymentLines,
  inspectDeployment,
} from './deployment.js';
import { type CopySources, findCopies, findVoters } from './find-copies.js';
import { inspectCluster, silentEndpoint } from './inspect-cluster.js';
import { httpGet } from './inspect-member.js';
import { formatRecoveryPlan, recoveryJson } from './plan-text.js';
import { confirmedCommands } from './service-commands.js';
import { readBackup, readDirectories } from './stored-copies.js';

const EXIT_UNKNOWN = 3;
/** The part of the deadline that is left for comparing the copies of the data. */
const SURVEY_MS = 3_000;
const THREADS = '64';
const USUAL_FLAGS =
  "USUAL-FLAGS are all of the member's flags. On a member's host with systemd, Compose or Helm, doctor prints the commands for those. If it cannot confirm that this host has a member, set CONCLAVECTL_DEPLOYMENT to systemd or kubeadm.\n";

export const doctorCommand = nativeCommand(DOCTOR, runWithDeadline, { failureCode: EXIT_UNKNOWN });

async function runWithDeadline(context: NativeContext): Promise<number> {
  // A lookup at a silent DNS server occupies a thread, and by default, only two can run at once.
  process.env['UV_THREADPOOL_SIZE'] ??= THREADS;
  context.exitWithoutWaiting?.();
  const { login: given, commandTimeoutMs } = context.connection;
  const login = given && { ...given, password: given.password ?? promptSecret('Password: ') };
  const deadline = new Deadline(commandTimeoutMs);
  const connection = { ...context.connection, login, deadline };
  const endpoints = new BoundedEndpoints(connection, deadline);
  const run = (): Promise<number> =>
    runDoctor({ ...context, connection, endpoints }, deadline).finally(() => endpoints.close());
  const { flags } = context;
  if (flags.all('data-dir').length === 0 && flags.given('from') === undefined) return run();
  if (isMemoryTight(process.constrainedMemory())) minimizeMemory();
  return withinContainerMemory(context, EXIT_UNKNOWN, run);
}

async function runDoctor(context: NativeContext, deadline: Deadline): Promise<number> {
  const { flags, connection, isJson, out } = context;
  const [word] = flags.words;
  if (word !== undefined) throw new UsageError(`unexpected argument ${word}`);
  const sources = readCopySources(context, deadline);
  const directories = await deadline.suspended(() => readDirectories(sources.dataDirs));
  const backup = readBackup(sources.archive, deadline.leftMs);
  const responding = await probeEndpoints(context, sources);
  const inspected = await deadline.reserving(SURVEY_MS, () =>
    inspectThroughVoters(context, sources),
  );
  const isListed = !(inspected instanceof Error) && 'members' in inspected;
  const members = isListed
    ? inspected.members.map(({ member, url }) => ({ ...member, isDown: url === null }))
    : null;
  const [survey, deployment, ofCompose] = await Promise.all([
    findCopies(sources, isListed ? inspected.members : [], directories, backup),
    isListed ? inspectDeployment(context.endpoints, inspected.members) : null,
    composeFindings(context.environment, members, {
      endpoints: context.endpoints,
      commandTimeoutMs: connection.commandTimeoutMs,
    }),
  ]);
  const facts =
    inspected instanceof Error ? factsAfter(inspected, survey, connection, responding) : inspected;
  const service = await confirmedCommands(context.environment, survey, members ?? []);
  const unread = [...directories.unreadable, ...(await backup).unreadable].map((source) =>
    failedCheck(
      source,
      'it is missing or unreadable',
      'check --data-dir and --from; the note below gives the reason',
    ),
  );
  const findings = diagnoseCluster(
    {
      ...facts,
      hasDataDirs: sources.dataDirs.length > 0,
      hasPeerUrls: sources.peerURLs.length > 0,
      expectsGateways: service.type.startsWith('compose'),
      hasGatewayPerMember: service.type === 'compose-hosts',
    },
    [...surveyFindings(survey), ...ofCompose, ...unread],
    service,
    survey,
  );
  const recovery = planRecovery(survey, isListed && !lacksQuorum(findings), !isListed);
  const writesRejected = describeWriteOutage(findings) !== null;
  const result = {
    status: worstOf(findings),
    writesRejected,
    findings: findings.map(({ member: _member, parts, ...one }) => ({
      ...one,
      cureCommands: parts.filter(({ isCommand }) => isCommand).map(({ text }) => text),
    })),
    ...deploymentJson(deployment),
  };
  if (isJson)
    out.line(
      safeJson({ ...result, ...(recovery && { recovery: recoveryJson(recovery, service) }) }),
    );
  else out.line(reportOf(facts, findings, recovery, deployment, service, context));
  out.flush();
  return Math.max(0, LEVELS.indexOf(worstOf(findings) ?? 'note'));
}

/**
 * Resolves to whether any endpoint serves HTTP, and moves the first that does to the front, because a
 * login tries them in order. The other requests continue, so silent ports are known before the survey.
 */
async function probeEndpoints(
  { endpoints, connection }: NativeContext,
  { peerURLs, peerConnection }: CopySources,
): Promise<boolean> {
  for (const url of peerURLs) void httpGet(new URL('/version', url).href, peerConnection);
  const responses = connection.endpoints.map(async (url) => {
    if ((await httpGet(`${url}/version`, connection)) === null) throw new Error('no response');
    return url;
  });
  const first = await Promise.any(responses).catch(() => null);
  if (first !== null) endpoints.use([...new Set([first, ...connection.endpoints])]);
  return first !== null;
}

/** A learner rejects logins and most requests. */
async function inspectThroughVoters(
  { flags, endpoints, connection }: NativeContext,
  sources: CopySources,
): Promise<ClusterFacts | EndpointFacts | Error> {
  const options = { hashes: flags.bool('hash') };
  const inspect = (settings: ConnectionSettings): Promise<ClusterFacts | EndpointFacts | Error> =>
    inspectCluster(endpoints, settings, options).catch((error: unknown) => error as Error);
  const first = await inspect(connection);
  if (!(first instanceof Error) || !first.message.includes(EtcdError.NOT_FOR_LEARNER)) return first;
  const urls = await findVoters(sources);
  if (urls.length === 0)
    return new Error(
      'the endpoint is a learner; set --endpoints to a voting member, or add --peer-urls',
    );
  endpoints.use(urls);
  return inspect({ ...connection, endpoints: urls });
}

/** A login needs a quorum, so its failure is expected during a recovery. Otherwise, this rethrows it. */
function factsAfter(
  error: Error,
  survey: Survey,
  connection: ConnectionSettings,
  isResponding: boolean,
): EndpointFacts {
  if (surveyFindings(survey).some(({ level }) => level === 'trouble')) return { silent: [] };
  const { endpoints: urls } = connection;
  if (survey.copies.length + survey.notes.length === 0 || isResponding) throw error;
  return { silent: urls.map((url) => silentEndpoint(url, failureText(error))) };
}

function readCopySources(
  { flags, environment, connection }: NativeContext,
  deadline: Deadline,
): CopySources {
  const peerURLs = flags.all('peer-urls').flatMap(endpointNames);
  const invalid = peerURLs.find((url) => !/^https?:\/\//.test(url) || !URL.canParse(url));
  if (invalid !== undefined)
    throw new UsageError(`--peer-urls: ${invalid} is not a valid http(s) URL`);
  const peerFlags = prefixedFlags(flags, 'peer-', connection.endpoints.join(), true);
  return {
    connection,
    peerConnection: { ...orUsageError(readConnection(peerFlags, environment)), deadline },
    peerURLs,
    dataDirs: flags.all('data-dir'),
    archive: flags.given('from') === undefined ? null : readArchiveSource(flags),
  };
}

function worstOf(findings: readonly Finding[]): FindingLevel | null {
  return findings[0]?.level ?? null;
}

function reportOf(
  facts: ClusterFacts | EndpointFacts,
  findings: readonly Diagnosis[],
  recovery: RecoveryPlan | null,
  deployment: Deployment | null,
  service: ServiceCommands,
  context: NativeContext,
): string {
  const { colours } = context;
  const paint = { trouble: colours.bad, warning: colours.strong, note: colours.faint };
  const parts = findings.map(({ level, code, what, why, cure, commands = [] }) => {
    const label = paint[level](`${levelLabel(level)} ${code}:`);
    return `${label} ${what}\n  impact: ${why}\n  action: ${cure}\n${commands.map((line) => `    ${line}\n`).join('')}`;
  });
  if (recovery !== null) parts.push(formatRecoveryPlan(recovery, service));
  if (parts.some((part) => part.includes('USUAL-FLAGS'))) parts.push(USUAL_FLAGS);
  const variables = service.client === 'conclavectl' ? connectionVariables(context) : '';
  if (variables !== '' && parts.some((part) => part.includes('conclavectl '))) {
    parts.push(`to run these commands against this cluster, first run:\n  export ${variables}\n`);
  }
  if (deployment !== null) parts.push(...deploymentLines(deployment));
  if ('members' in facts) {
    const backup = continuousBackup(facts.members);
    if (backup !== null) parts.push(`backup last verified: ${verifiedText(backup, facts.nowMs)}`);
  }
  return [...parts, summaryOf(facts, findings, colours)].join('\n');
}

/**
 * Returns the connection flags of this run as variables, without the password. An advised command
 * would otherwise fail on TLS, or change the cluster at the default endpoint.
 */
function connectionVariables({ flags, connection }: NativeContext): string {
  return (['endpoints', 'cacert', 'cert', 'key', 'user'] as const)
    .flatMap((name) => {
      const given = flags.given(name);
      const value = name === 'user' && given !== undefined ? connection.login?.name : given;
      return value === undefined ? [] : `CONCLAVECTL_${name.toUpperCase()}=${shellWord(value)}`;
    })
    .join(' ');
}

function summaryOf(
  facts: ClusterFacts | EndpointFacts,
  findings: readonly Finding[],
  colours: Colours,
): string {
  if (!('members' in facts)) {
    const isReached = facts.silent.some(({ cause }) => cause !== undefined);
    const summary = `no endpoint is ${isReached ? 'usable' : 'reachable'}`;
    return colours.bad(`critical: ${describeWriteOutage(findings) ?? summary}`);
  }
  const members = plural(facts.members.length, 'member');
  const worst = worstOf(findings) ?? 'note';
  if (worst === 'note') {
    const interruptions = describeInterruptions(findings);
    const healthy = `healthy: ${members}`;
    return interruptions === null ? colours.good(healthy) : `${healthy}, but ${interruptions}`;
  }
  const count = (level: FindingLevel): number =>
    findings.filter((one) => one.level === level).length;
  const warnings = plural(count('warning'), 'warning');
  if (worst === 'warning') return `warning: ${members}, ${warnings}`;
  const counts = `${members}, ${plural(count('trouble'), 'critical finding')}, ${warnings}`;
  const outage = describeWriteOutage(findings);
  return colours.bad(`critical: ${outage === null ? counts : `${outage} (${counts})`}`);
}
