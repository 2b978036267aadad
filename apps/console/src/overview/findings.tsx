/** What is wrong, and the one thing that helps: a command to copy, a button, or the page that does it. */
import type { VNode } from 'preact';
import { type ClusterFacts, type Finding, cureParts, levelLabel, nameOf } from '@conclave/insight';
import { CopyButton } from '../parts/command.js';
import { Tag, type Tone } from '../parts/layout.js';
import { placeHref } from '../place.js';
import { type FindingGroup, groupsOf } from './finding-groups.js';
import { SpaceButton } from './space-dialog.js';

const TONES: Readonly<Record<Finding['level'], Tone>> = {
  trouble: 'bad',
  warning: 'warn',
  note: 'quiet',
};

/** Where the console itself can do it, or shows more. */
const PAGES: Partial<Record<Finding['code'], readonly [page: string, words: string]>> = {
  'member-down': ['members', 'Replace it'],
  'not-started': ['members', 'To the members'],
  learner: ['members', 'To the members'],
  'one-member': ['members', 'Add a member'],
  'even-members': ['members', 'To the members'],
  corrupt: ['members', 'Replace it'],
  'hash-differs': ['members', 'Replace it'],
  'no-backup': ['members', 'Take a backup'],
  'backup-old': ['members', 'Take a backup'],
  'open-to-all': ['access', 'Make users'],
  'slow-disk': ['slow', 'What is slow'],
  'slow-cpu': ['slow', 'Who asks'],
  'many-watches': ['slow', 'Who watches'],
  'slow-watches': ['slow', 'Which they are'],
};

export function Findings({
  of,
  facts,
  isAdmin,
  done,
}: {
  readonly of: readonly Finding[];
  readonly facts: ClusterFacts;
  /** Others get no buttons that would be refused. */
  readonly isAdmin: boolean;
  /** Something was done about one of them. */
  readonly done: () => void;
}): VNode | null {
  if (of.length === 0) return null;
  return (
    <section class="card findings" aria-label="What to do">
      <ul>
        {groupsOf(of).map((group, i, groups) => (
          <FindingRow
            key={keyOf(groups, i)}
            of={group}
            facts={facts}
            isAdmin={isAdmin}
            done={done}
          />
        ))}
      </ul>
    </section>
  );
}

/** The words change with their numbers, and a dialog that stands open in the row has to stay. */
function keyOf(groups: readonly FindingGroup[], at: number): string {
  const code = groups[at]?.first.code ?? '';
  const before = groups.slice(0, at).filter(({ first }) => first.code === code);
  return `${code} ${before.length}`;
}

/** Trouble is told whole; of the rest the first line, until somebody wants to know more. */
function FindingRow({
  of: { first: one, more },
  facts,
  isAdmin,
  done,
}: {
  readonly of: FindingGroup;
  readonly facts: ClusterFacts;
  readonly isAdmin: boolean;
  readonly done: () => void;
}): VNode {
  const parts = cureParts(one.cure);
  const command = parts.find(({ isCommand }) => isCommand)?.text;
  const page = PAGES[one.code];
  const isAboutSpace = one.code === 'no-space' || one.code === 'quota-near';
  return (
    <li>
      <Tag tone={TONES[one.level]}>{levelLabel(one.level)}</Tag>
      <details open={one.level === 'trouble'}>
        <summary>
          {sentence(one.what, facts)}
          {more.length > 0 && <span class="muted"> and {more.length} more like it</span>}
        </summary>
        {more.map(({ what }) => (
          <p key={what}>{sentence(what, facts)}</p>
        ))}
        <p class="muted">{sentence(one.why, facts)}.</p>
        <p>
          {parts.map(({ text, isCommand }, i) => {
            if (isCommand) return <code key={text}>{text}</code>;
            return i === 0 ? sentence(text, facts) : text;
          })}
        </p>
        {command !== undefined && <CopyButton text={command} />}
      </details>
      <div class="actions">
        {isAboutSpace && isAdmin && <SpaceButton facts={facts} done={done} />}
        {page !== undefined && (
          <a class="button" href={placeHref(page[0])}>
            {page[1]}
          </a>
        )}
      </div>
    </li>
  );
}

/** Names of members stay as they are. */
function sentence(text: string, facts: ClusterFacts): string {
  const isName = facts.members.some((one) => text.startsWith(nameOf(one)));
  return isName ? text : text.charAt(0).toUpperCase() + text.slice(1);
}
