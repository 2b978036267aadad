/**
 * Members apply an import entry without yielding, so a large step is proposed as several entries. Each
 * is a valid step, and steps are idempotent, so a client can repeat one that was applied in part.
 */
import { ImportRequest, ImportStep } from '@conclave/wire';

/** The leases or versions in one entry. A part of FOLLOW also includes the rest of its last revision. */
export const PART_ITEMS = 1_024;

/** Returns steps that have the effect of `request` if they are applied in order. */
export function splitStep(request: ImportRequest): ImportRequest[] {
  const { id, step, leases, versions, goneLeases, users, compactRevision } = request;
  const isFollow = step === ImportStep.FOLLOW;
  // New users invalidate the caller's token, which the later parts would need.
  const isDivisible = (isFollow || step === ImportStep.COPY) && users === null;
  if (!isDivisible || leases.length + versions.length + goneLeases.length <= PART_ITEMS)
    return [request];
  const parts: Partial<ImportRequest>[] = [];
  for (let at = 0; at < leases.length; at += PART_ITEMS)
    parts.push({ leases: leases.slice(at, at + PART_ITEMS) });
  const revisionAt = (at: number) => versions[at]?.kv?.modRevision;
  for (let at = 0, end = 0; at < versions.length; at = end) {
    end = at + PART_ITEMS;
    if (isFollow) while (end < versions.length && revisionAt(end) === revisionAt(end - 1)) end++;
    parts.push({ versions: versions.slice(at, end) });
  }
  if (compactRevision !== 0) parts.push({ compactRevision });
  for (let at = 0; at < goneLeases.length; at += PART_ITEMS)
    parts.push({ goneLeases: goneLeases.slice(at, at + PART_ITEMS) });
  return parts.map((fields) => ImportRequest.create({ id, step, ...fields }));
}
