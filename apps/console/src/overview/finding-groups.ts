import type { Finding } from '@conclave/diagnostics';

/** Findings of one kind: three members with slow disks are one thing to look at. */
export interface FindingGroup {
  readonly first: Finding;
  readonly similar: readonly Finding[];
}

/** In the order of their first ones. Trouble stays apart: each has a cure of its own. */
export function groupFindings(findings: readonly Finding[]): readonly FindingGroup[] {
  const groups = new Map<string, { first: Finding; similar: Finding[] }>();
  for (const one of findings) {
    const kind = one.level === 'trouble' ? one.what : one.code;
    const known = groups.get(kind);
    if (known === undefined) groups.set(kind, { first: one, similar: [] });
    else known.similar.push(one);
  }
  return [...groups.values()];
}
