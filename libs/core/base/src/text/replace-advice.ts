/** The advice for a member that cannot use its data, which may still be the only copy of some writes. */
export const REPLACE_MEMBER_ADVICE =
  "if the other members have a quorum, move this member's data aside and replace the member; " +
  'otherwise, keep the data and run `conclavectl doctor`';
