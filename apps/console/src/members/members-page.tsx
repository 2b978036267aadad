/**
 * The members and what keeps the cluster safe: who there is, what may be done with each and what it
 * risks, their backups and certificates.
 */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { findingsOf, survivalOf, writeOutageOf } from '@conclave/diagnostics';
import { useAsked } from '../asked.js';
import { askSight } from '../overview/ask.js';
import { POLL_INTERVAL_MS, type Sight } from '../overview/sight.js';
import { Shown } from '../parts/failure.js';
import { Notice, Page } from '../parts/layout.js';
import { countOf } from '../parts/units.js';
import { place } from '../place.js';
import { BackupsCard } from './backups-card.js';
import { CertificatesCard } from './certificates-card.js';
import { type Change, ChangeDialog } from './change-dialogs.js';
import { Joining } from './joining.js';
import { MemberList } from './member-list.js';

export function MembersPage(): VNode {
  const sight = useAsked(askSight, [], POLL_INTERVAL_MS);
  const [change, setChange] = useState<Change | null>(null);
  const [done, setDone] = useState('');
  const { params } = place.value;
  const joins = params['join'] ?? '';
  const mayChange = sight.value !== null && isAdmin(sight.value);
  return (
    <Page
      title="Members"
      about={sight.value === null ? undefined : aboutText(sight.value)}
      actions={
        mayChange && (
          <button class="main" onClick={() => setChange({ what: 'add' })}>
            Add member
          </button>
        )
      }
    >
      {done !== '' && (
        <Notice tone="good" title={done} action={<button onClick={() => setDone('')}>OK</button>} />
      )}
      <Shown of={sight}>
        {(value) => (
          <>
            {joins !== '' && (
              <Joining key={joins} id={joins} sight={value} mayPromote={mayChange} />
            )}
            <MemberList
              of={value}
              hasPollFailed={sight.failure !== null}
              onChange={mayChange ? setChange : null}
            />
            <BackupsCard
              members={value.cluster.members.map(({ member }) => member)}
              isAdmin={mayChange}
            />
            <CertificatesCard of={value} />
          </>
        )}
      </Shown>
      {change !== null && sight.value !== null && (
        <ChangeDialog
          change={change}
          sight={sight.value}
          onClose={() => {
            setChange(null);
            sight.again();
          }}
          onDone={setDone}
        />
      )}
    </Page>
  );
}

function aboutText({ cluster, isBlind }: Sight): string {
  const { text, voters, quorum } = survivalOf(cluster.members);
  const size = `${countOf(voters, 'voting member')}; quorum requires ${quorum}.`;
  if (isBlind) return size;
  const outage = writeOutageOf(findingsOf(cluster));
  return `${outage === null ? text : `Critical: ${outage}`}. ${size}`;
}

/** As far as anybody can tell: the cluster judges each change itself. */
function isAdmin({ members }: Sight): boolean {
  return members.some(({ report, isOlder }) => isOlder || report?.callerIsAdmin === true);
}
