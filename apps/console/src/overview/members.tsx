/** One card per member, with its status and restart safety. */
import type { VNode } from 'preact';
import { hexId } from '@conclave/base';
import { type RestartEvidence, memberDisplayName } from '@conclave/diagnostics';
import { Facts } from '../components/layout.js';
import { RestartSafety, MemberRole, lagText } from '../components/member-state.js';
import { formatBytes, spanText } from '../format/units.js';
import { routeHref } from '../route.js';
import type { MemberSnapshot } from './cluster-snapshot.js';

export function MemberCards({
  of,
  evidence,
}: {
  readonly of: readonly MemberSnapshot[];
  readonly evidence: RestartEvidence;
}): VNode {
  return (
    <ul class="members" aria-label="Members">
      {of.map((one) => (
        <MemberCard key={one.facts.member.ID} one={one} all={of} evidence={evidence} />
      ))}
    </ul>
  );
}

function MemberCard({
  one,
  all,
  evidence,
}: {
  readonly one: MemberSnapshot;
  readonly all: readonly MemberSnapshot[];
  readonly evidence: RestartEvidence;
}): VNode {
  const { facts, report } = one;
  const allFacts = all.map((other) => other.facts);
  const name = memberDisplayName(facts);
  return (
    <li class="card">
      <header>
        <h2>
          <a href={routeHref('members', { member: hexId(facts.member.ID) })}>{name}</a>
        </h2>
        <MemberRole of={facts} all={allFacts} />
      </header>
      {report === null ? (
        <p class="muted">
          {one.isOlderRelease
            ? 'This member runs an older release that does not report status.'
            : facts.faults.join('; ')}
        </p>
      ) : (
        <Facts
          of={[
            ['Raft log', lagText(facts, allFacts)],
            ['Disk', diskText(report.diskFreeBytes, report.diskTotalBytes)],
            ['Version', report.version],
            ['Uptime', spanText(report.nowMs - report.startedMs)],
          ]}
        />
      )}
      <div class="restart">
        <RestartSafety of={facts} all={allFacts} evidence={evidence} />
      </div>
    </li>
  );
}

function diskText(free: number, total: number): string {
  return total === 0 ? 'unknown' : `${formatBytes(free)} free of ${formatBytes(total)}`;
}
