/** `upgrade status`, `upgrade finalize` and `upgrade hold`. */
import { escapeText, hexId } from '@conclave/base';
import {
  type GatewayRow,
  MetricsText,
  UPGRADE_METRICS,
  commitOf,
  gatewayRelease,
  releaseText,
  type UpgradeStatus,
  compareMemberNames,
  enablesText,
  finalizationText,
  gatewayRows,
  memberDisplayName,
  downgradeText,
  supportedFeature,
  upgradeStatus,
} from '@conclave/diagnostics';
import { safeJson } from '@conclave/diff-export';
import { InsightService, type Member, type MethodDescriptor, UpgradeService } from '@conclave/wire';
import { type Endpoints, hasCode } from '../../shared/connection/endpoints.js';
import { columnLines } from '../../shared/print/table.js';
import { LoginError, UsageError } from '../../shared/subcommand/errors.js';
import { listMembers } from '../../shared/subcommand/member-id.js';
import { type NativeContext, nativeCommand } from '../../shared/subcommand/native-command.js';

const HEADERS = ['NAME', 'KIND', 'VERSION', 'SUPPORTED FEATURE NUMBER'];

export const upgradeStatusCommand = withoutArguments(printStatus);

export const upgradeFinalizeCommand = withoutArguments(async ({ endpoints, isJson, out }) => {
  const { previousFeature, feature } = await requestUpgrade(endpoints, UpgradeService.finalize);
  const text =
    previousFeature === feature
      ? `The cluster is already finalized, at feature number ${feature}`
      : `Upgrade finalized: the feature number rose from ${previousFeature} to ${feature}`;
  out.print(isJson ? safeJson({ previous_feature: previousFeature, feature }) : text);
});

export const upgradeHoldCommand = withoutArguments(async ({ endpoints, isJson, out }) => {
  const { feature } = await requestUpgrade(endpoints, UpgradeService.hold);
  const text = 'Upgrade held: it is not finalized until you run "conclavectl upgrade finalize"';
  out.print(isJson ? safeJson({ feature }) : text);
});

function withoutArguments(
  run: (context: NativeContext) => Promise<void>,
): ReturnType<typeof nativeCommand> {
  return nativeCommand([], (context) => {
    const [word] = context.flags.words;
    if (word !== undefined) throw new UsageError(`unexpected argument: ${word}`);
    return run(context);
  });
}

function requestUpgrade<R>(endpoints: Endpoints, method: MethodDescriptor<object, R>): Promise<R> {
  return endpoints.request(method, {}).catch((error: unknown) => {
    if (!hasCode(error, 'unimplemented')) throw error;
    throw new Error(
      `${endpoints.urls.join(',')} does not support this command, which does not work with etcd`,
    );
  });
}

type MemberReport = Awaited<ReturnType<typeof inspect>>;

/** Any member or gateway forwards these requests to the named member. */
async function inspect(endpoints: Endpoints, member: Member) {
  const memberID = member.ID;
  const orNull = (error: unknown): null => {
    if (error instanceof LoginError) throw error;
    return null;
  };
  const request = { memberID, metrics: UPGRADE_METRICS };
  const [report, links] = await Promise.all([
    endpoints.request(InsightService.report, request).catch(orNull),
    endpoints.request(InsightService.gateways, { memberID }).catch(orNull),
  ]);
  const metrics = report === null ? null : new MetricsText(report.metrics);
  return { member, metrics, version: report?.version ?? null, links };
}

async function printStatus({ endpoints, isJson, out, err }: NativeContext): Promise<void> {
  // A serializable read also works without a quorum.
  const listed = await listMembers(endpoints, false);
  const reports = await Promise.all(listed.map((member) => inspect(endpoints, member)));
  const members = reports.toSorted(compareMemberNames);
  if (members.every(({ metrics }) => metrics === null)) {
    throw new Error('no member reported its release; this command does not work with etcd');
  }
  const status = upgradeStatus(members);
  const lists = members.flatMap(({ member, links }) => {
    return links === null ? [] : { name: member.name, response: links };
  });
  const gateways = gatewayRows(lists);
  if (isJson) out.print(safeJson(statusFields(status, members, gateways)));
  else for (const line of statusLines(status, members, gateways)) out.print(line);
  if (lists.length === 0) err.print('Gateways are not listed; that requires the root role');
}

function statusFields(
  status: UpgradeStatus,
  members: readonly MemberReport[],
  gateways: readonly GatewayRow[],
): object {
  const { state, feature, canDowngrade, isHeld, finalizeInSeconds, enables } = status;
  return {
    state,
    feature,
    can_roll_back: canDowngrade,
    held: isHeld,
    finalize_in_seconds: finalizeInSeconds,
    enables,
    members: members.map((one) => ({
      id: hexId(one.member.ID),
      name: one.member.name,
      version: one.version,
      commit: commitOf(one.metrics),
      supported_feature: supportedFeature(one),
    })),
    gateways: gateways.map(({ name, addresses, version, commit }) => {
      return { name, addresses, version, commit };
    }),
  };
}

function statusLines(
  status: UpgradeStatus,
  members: readonly MemberReport[],
  gateways: readonly GatewayRow[],
): readonly string[] {
  const summary = [
    ['Upgrade:', stateText(status, members)],
    ['Feature number:', String(status.feature ?? 'unknown')],
    ['Downgrade:', downgradeText(status)],
  ];
  if (status.state === 'pending' || status.state === 'in-progress') {
    summary.push(['Finalization:', finalizationText(status)], ['Enables:', enablesText(status)]);
  }
  const memberRows = members.map((one) => [
    memberDisplayName(one),
    one.member.isLearner ? 'learner' : 'member',
    one.version === null
      ? 'no response'
      : escapeText(releaseText(one.version, commitOf(one.metrics))),
    String(supportedFeature(one) ?? '-'),
  ]);
  const gatewayCells = gateways.map((row) => [
    `${escapeText(row.name)} (${row.addresses.join(', ')})`,
    'gateway',
    gatewayRelease(row),
    '-',
  ]);
  return [...columnLines(summary), '', ...columnLines([HEADERS, ...memberRows, ...gatewayCells])];
}

function stateText(
  { state, silentMembers }: UpgradeStatus,
  members: readonly MemberReport[],
): string {
  const isMixed = new Set(members.flatMap(({ version }) => version ?? [])).size > 1;
  if (state === 'finalized')
    return isMixed ? 'in progress, with nothing to finalize' : 'none in progress';
  if (state === 'pending') return 'not finalized';
  if (state === 'in-progress') return 'in progress, not finalized';
  if (silentMembers.length === 0) return 'unknown';
  return `unknown, because there is no response from ${silentMembers.join(', ')}`;
}
