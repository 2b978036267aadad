/**
 * `conclavectl doctor`: checks a cluster's health and recommends an action for each finding.
 *
 * It changes no data. Exit codes follow the Nagios convention: 0 OK, 1 warning, 2 critical, 3 unknown.
 */
import {
  type ClusterFacts,
  type EndpointFacts,
  type Finding,
  type FindingLevel,
  LEVELS,
  describeWriteOutage,
  diagnoseCluster,
  levelLabel,
  plural,
} from '@conclave/diagnostics';
import { safeJson } from '@conclave/diff-export';
import { DOCTOR } from '../flags/flag-table.js';
import { UsageError } from '../subcommand/errors.js';
import { type NativeContext, nativeCommand } from '../subcommand/native-command.js';
import type { Colours } from '../terminal/output.js';
import { inspectCluster } from './inspect-cluster.js';

const EXIT_UNKNOWN = 3;

export const doctorCommand = nativeCommand(DOCTOR, runDoctor, { failureCode: EXIT_UNKNOWN });

async function runDoctor(context: NativeContext): Promise<number> {
  const { flags, endpoints, connection, isJson, colours, out } = context;
  const [word] = flags.words;
  if (word !== undefined) throw new UsageError(`unexpected argument ${word}`);
  const facts = await inspectCluster(endpoints, connection, { hashes: flags.bool('hash') });
  const findings = diagnoseCluster(facts);
  const writesRejected = describeWriteOutage(findings) !== null;
  if (isJson) out.line(safeJson({ status: worstOf(findings), writesRejected, findings }));
  else out.line(reportOf(facts, findings, colours));
  out.flush();
  return Math.max(0, LEVELS.indexOf(worstOf(findings) ?? 'note'));
}

function worstOf(findings: readonly Finding[]): FindingLevel | null {
  return findings[0]?.level ?? null;
}

function reportOf(
  facts: ClusterFacts | EndpointFacts,
  findings: readonly Finding[],
  colours: Colours,
): string {
  const paint = { trouble: colours.bad, warning: colours.strong, note: colours.faint };
  const parts = findings.map(({ level, code, what, why, cure }) => {
    const label = paint[level](`${levelLabel(level)} ${code}:`);
    return `${label} ${what}\n  impact: ${why}\n  action: ${cure}\n`;
  });
  return [...parts, summaryOf(facts, findings, colours)].join('\n');
}

function summaryOf(
  facts: ClusterFacts | EndpointFacts,
  findings: readonly Finding[],
  colours: Colours,
): string {
  if (!('members' in facts)) {
    return colours.bad(`critical: ${describeWriteOutage(findings) ?? 'no endpoint is reachable'}`);
  }
  const members = plural(facts.members.length, 'member');
  const worst = worstOf(findings) ?? 'note';
  if (worst === 'note') return colours.good(`healthy: ${members}`);
  const count = (level: FindingLevel): number =>
    findings.filter((one) => one.level === level).length;
  const warnings = plural(count('warning'), 'warning');
  if (worst === 'warning') return `warning: ${members}, ${warnings}`;
  const counts = `${members}, ${plural(count('trouble'), 'critical finding')}, ${warnings}`;
  const outage = describeWriteOutage(findings);
  return colours.bad(`critical: ${outage === null ? counts : `${outage} (${counts})`}`);
}
