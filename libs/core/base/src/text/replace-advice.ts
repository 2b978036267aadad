/** The advice for a member that cannot use its data, which may still be the only copy of some writes. */
export const REPLACE_MEMBER_ADVICE =
  'if the other members have a quorum, run `conclavectl recover rejoin` and start this member again; ' +
  'otherwise, keep the data and run `conclavectl doctor`';

/** A damaged state cannot be copied to another member. */
export const ONLY_COPY_DAMAGED_ADVICE =
  'if no other member has the data, no member can join: stop all members, run ' +
  '`conclavectl recover restore` with a backup on each, and start them';
