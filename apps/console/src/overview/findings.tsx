/** Shows health findings, each with a command, button or link that resolves it. */
import {
  type ClusterFacts,
  type Diagnosis,
  levelLabel,
  memberDisplayName,
} from '@conclave/diagnostics';
import type { VNode } from 'preact';
import { CopyButton, Tag, type Tone } from '../components/layout.js';
import { routeHref } from '../route.js';
import { type FindingGroup, groupFindings } from './health.js';
import { SpaceButton, type SpaceRemedy } from './storage.js';

const TONES: Readonly<Record<Diagnosis['level'], Tone>> = {
  trouble: 'bad',
  warning: 'warn',
  note: 'quiet',
};

/** The console page that resolves a finding or has more details. */
const PAGES: Partial<Record<Diagnosis['code'], readonly [page: string, words: string]>> = {
  'member-down': ['members', 'Replace member'],
  'not-started': ['members', 'View members'],
  learner: ['members', 'View members'],
  'one-member': ['members', 'Add member'],
  'even-members': ['members', 'View members'],
  corrupt: ['members', 'Replace member'],
  'hash-differs': ['members', 'Replace member'],
  'no-backup': ['backups', 'View backups'],
  'backup-old': ['backups', 'View backups'],
  'backup-failing': ['backups', 'View backups'],
  'backup-behind': ['backups', 'View backups'],
  'backup-gap': ['backups', 'View backups'],
  'backup-objects-lost': ['backups', 'View backups'],
  'backup-verification-failed': ['backups', 'View backups'],
  'backup-unverified': ['backups', 'View backups'],
  'backup-forked': ['backups', 'View backups'],
  'open-to-all': ['access', 'Manage access'],
  'slow-disk': ['slow', 'View slow requests'],
  'slow-member': ['slow', 'View slow requests'],
  overloaded: ['slow', 'View top clients'],
  'slow-cpu': ['slow', 'View top clients'],
  'many-watches': ['slow', 'View top watches'],
  'slow-watches': ['slow', 'View top watches'],
};

interface FindingsProps<T> {
  readonly of: T;
  readonly facts: ClusterFacts;
  /** Only administrators get buttons that change the cluster. */
  readonly isAdmin: boolean;
  readonly onRemedy: (remedy: SpaceRemedy) => void;
}

export function Findings({ of, ...props }: FindingsProps<readonly Diagnosis[]>): VNode | null {
  if (of.length === 0) return null;
  return (
    <section class="card findings" aria-label="Health findings">
      <ul>
        {groupFindings(of).map((group, i, groups) => (
          <FindingRow key={keyOf(groups, i)} of={group} {...props} />
        ))}
      </ul>
    </section>
  );
}

/**
 * Returns a Preact key that does not depend on the text, so that an expanded row survives an update.
 */
function keyOf(groups: readonly FindingGroup[], at: number): string {
  const code = groups[at]?.first.code ?? '';
  const before = groups.slice(0, at).filter(({ first }) => first.code === code);
  return `${code} ${before.length}`;
}

/** Critical findings are expanded by default. */
function FindingRow({ of, facts, isAdmin, onRemedy }: FindingsProps<FindingGroup>): VNode {
  const { first: one, similar } = of;
  const { parts } = one;
  const command = parts.find(({ isCommand }) => isCommand)?.text;
  const page = one.isBlocked ? undefined : PAGES[one.code];
  const isAboutSpace = one.code === 'no-space' || one.code === 'quota-near';
  return (
    <li>
      <Tag tone={TONES[one.level]}>{levelLabel(one.level)}</Tag>
      <details open={one.level === 'trouble'}>
        <summary>
          {sentence(one.what, facts)}
          {similar.length > 0 && <span class="muted"> (+{similar.length} similar)</span>}
        </summary>
        {similar.map(({ what }) => (
          <p key={what}>{sentence(what, facts)}</p>
        ))}
        <p class="muted">{sentence(one.why, facts)}.</p>
        <p>
          {parts.map(({ text, isCommand }, i) => {
            if (isCommand) return <code key={text}>{text}</code>;
            return i === 0 ? sentence(text, facts) : text;
          })}
        </p>
        {command?.startsWith('conclavectl') && (
          <p class="muted">
            Run <code>conclavectl</code> with the endpoints and credentials of this cluster. With
            systemd, Compose, Helm or kubeadm, <code>conclavectl doctor</code> prints the commands
            for that deployment.
          </p>
        )}
        {command !== undefined && <CopyButton text={command} />}
      </details>
      <div class="actions">
        {isAboutSpace && isAdmin && !one.isBlocked && (
          <SpaceButton facts={facts} onClick={onRemedy} />
        )}
        {page !== undefined && (
          <a class="button" href={routeHref(page[0])}>
            {page[1]}
          </a>
        )}
      </div>
    </li>
  );
}

/** Capitalizes the text, unless it starts with a member name. */
function sentence(text: string, facts: ClusterFacts): string {
  const isName = facts.members.some((one) => text.startsWith(memberDisplayName(one)));
  return isName ? text : text.charAt(0).toUpperCase() + text.slice(1);
}
