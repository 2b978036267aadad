/** The advice for a member that cannot use its data, which may still be the only copy of some writes. */
export const REPLACE_MEMBER_ADVICE =
  'if the other members have a quorum, run `conclavectl recover rejoin` and start this member again; ' +
  'otherwise, keep the data and run `conclavectl doctor`';
