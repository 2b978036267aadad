/** Describes the registrations of a discovery token. */

interface Registration {
  /** Null if the registration does not have the form `name=URL`. */
  readonly name: string | null;
  /** False if the member registered after the cluster was full. */
  readonly isFounder: boolean;
}

/** Returns why these members cannot form a cluster, or null. */
export function bootstrapConflict(members: readonly Registration[]): string | null {
  const names = members.filter(({ isFounder }) => isFounder).map(({ name }) => name);
  if (names.includes(null)) return 'a registration is invalid';
  const repeated = names.find((name, i) => names.indexOf(name) !== i);
  return repeated === undefined ? null : `more than one member has the name ${repeated}`;
}
