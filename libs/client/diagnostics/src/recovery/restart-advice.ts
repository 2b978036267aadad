/** Replaces the advice to restart a member if the survey shows that a restart would change nothing. */
import {
  type ListedMember,
  type Survey,
  finishRestore,
  hasQuorumWithout,
  nameOf,
  situationOf,
} from '@conclave/recovery';
import { type Advice, advice } from '../advice/advice.js';
import { RECOVERY_ADVICE, lacksQuorum } from '../check-quorum.js';
import type { Finding } from '../facts.js';
import { listOf } from '../wording.js';

const SEE_NOTE = 'waits for the reason in the note below';
const REJOIN = 'let it rejoin without that data (`recover rejoin`)';

export function correctRestartAdvice(
  findings: readonly Finding[],
  survey: Survey,
): readonly Finding[] {
  const situation = situationOf(survey);
  const { unusable, empty } = situation;
  const isWaiting = ({ member }: Finding): boolean =>
    survey.waiting?.some(({ name }) => name === member) === true;
  const isUnusable = ({ member }: Finding): boolean =>
    unusable.some((one) => nameOf(one) === member);
  const cureOf = (finding: Finding): Advice | null => {
    const { code } = finding;
    if (code === 'no-answer' && survey.waiting?.length) {
      return 'the members are running, but have not opened their client ports; the notes below give the reasons';
    }
    if (code === 'member-down') {
      if (isWaiting(finding)) return `it is running, and ${SEE_NOTE}`;
      if (!isUnusable(finding)) return null;
      const action = lacksQuorum(findings)
        ? 'keep that data until the cluster has a quorum'
        : REJOIN;
      return `it cannot run on its data, which was reverted or damaged; ${action}`;
    }
    if (findings.some((one) => one.code === 'tls-changed')) return null;
    const blocked = [...unusable, ...empty];
    if ((code !== 'no-quorum' && code !== 'no-leader') || blocked.length === 0) return null;
    if (survey.restoring?.length) return finishRestore(survey.restoring);
    if (hasQuorumWithout(situation, blocked)) {
      const others = situation.stopped.filter((one) => !blocked.includes(one));
      return others.length === 0
        ? null
        : advice`restart ${namesOf(others)} with the existing data; ${RECOVERY_ADVICE}`;
    }
    return (
      `the data of ${namesOf(blocked)} is missing, reverted or damaged, so a restart alone does not restore the quorum. ` +
      'Keep every data directory, and follow a choice below; --data-dir and --from add other copies to the comparison'
    );
  };
  return findings.map((one) => {
    const cure = cureOf(one) ?? one.cure;
    const mayRejoin = isUnusable(one) && !isWaiting(one) && !lacksQuorum(findings);
    return { ...one, cure, ...(mayRejoin && one.member !== undefined && { rejoins: one.member }) };
  });
}

function namesOf(members: readonly ListedMember[]): string {
  return listOf(members.map(nameOf));
}
