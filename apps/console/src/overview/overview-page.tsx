/** Cluster health, restart safety, load and quota usage on one page. */
import type { VNode } from 'preact';
import { type Finding, findingsOf, survivalOf } from '@conclave/diagnostics';
import { useAsked } from '../asked.js';
import { Shown } from '../parts/failure.js';
import { Notice, Page } from '../parts/layout.js';
import { countOf, timeText } from '../parts/units.js';
import { askBackup, askFilling, askLeases, askSight } from './ask.js';
import { ClusterCard } from './cluster-card.js';
import { Findings } from './findings.js';
import { headlineOf } from './headline.js';
import { LoadCard } from './load-card.js';
import { Members } from './members.js';
import { QuotaCard } from './quota-card.js';
import { POLL_INTERVAL_MS, type Sight } from './sight.js';
import { useEvidence } from './use-evidence.js';

const FILLING_MS = 20_000;
const SELDOM_MS = 60_000;

export function OverviewPage(): VNode {
  const sight = useAsked(askSight, [], POLL_INTERVAL_MS);
  return (
    <Page title="Overview">
      {sight.value === null ? (
        <Shown of={sight}>{() => null}</Shown>
      ) : (
        <Seen sight={sight.value} hasPollFailed={sight.failure !== null} again={sight.again} />
      )}
    </Page>
  );
}

interface SeenProps {
  readonly sight: Sight;
  readonly hasPollFailed: boolean;
  readonly again: () => void;
}

function Seen({ sight, hasPollFailed, again }: SeenProps): VNode {
  const evidence = useEvidence(sight, hasPollFailed);
  const surveyed = surveyedOf(sight);
  const filling = useAsked(
    (client, signal) => askFilling(client, signal, surveyed),
    [surveyed],
    FILLING_MS,
  );
  const leases = useAsked(askLeases, [], SELDOM_MS);
  const telling = sight.reports.map(({ header }) => header?.memberId ?? 0n);
  const backup = useAsked(
    (client, signal) => askBackup(client, signal, telling),
    [telling.length],
    SELDOM_MS,
  );
  const facts = {
    ...sight.cluster,
    leases: leases.value,
    prefixes: filling.value?.prefixes ?? null,
    backup: backup.value,
  };
  const findings = sight.isBlind ? [] : findingsOf(facts);
  return (
    <>
      <Headline sight={sight} findings={findings} isFresh={evidence.isFresh} />
      <Findings of={findings} facts={facts} isAdmin={sight.isAdmin} done={again} />
      <Members of={sight.members} evidence={evidence} />
      <LoadCard members={facts.members} />
      <div class="halves">
        <QuotaCard facts={facts} filling={filling} />
        <ClusterCard facts={facts} reports={sight.reports} filling={filling.value} />
      </div>
    </>
  );
}

/** Who is to look through its keys: a follower that answers, always the same one. */
function surveyedOf({ members }: Sight): bigint {
  const able = members.filter(({ report }) => report !== null).map(({ facts }) => facts);
  const follower = able.find(({ member, status }) => status?.leader !== member.ID);
  return (follower ?? able[0])?.member.ID ?? 0n;
}

function Headline({
  sight,
  findings,
  isFresh,
}: {
  readonly sight: Sight;
  readonly findings: readonly Finding[];
  readonly isFresh: boolean;
}): VNode {
  if (sight.isBlind) {
    return (
      <Notice tone="quiet" title="This member runs an older release that does not report status">
        Open the console on another member, or finish the upgrade.
      </Notice>
    );
  }
  const { members } = sight.cluster;
  const { there, voters, quorum } = survivalOf(members);
  return (
    <Notice {...headlineOf(members, findings, isFresh)}>
      {there} of {countOf(voters, 'voting member')} available; quorum requires {quorum}.
      {!isFresh && ` Last updated ${timeText(sight.atMs)}.`}
    </Notice>
  );
}
