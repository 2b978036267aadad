import type { Finding } from '@conclave/diagnostics';

/** Groups findings with the same code, so that three slow disks take one row. */
export interface FindingGroup {
  readonly first: Finding;
  readonly similar: readonly Finding[];
}

/** Preserves the order. Critical findings are not grouped, because each has its own advice. */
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
