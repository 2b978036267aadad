/** Describes a change to a key and its author. */
import type { Author } from '@conclave/wire';

export type ChangeTone = 'good' | 'bad' | 'quiet';

/** Returns `created`, `changed`, `deleted` or `expired`, with the tone of its tag. */
export function describeChange({
  deleted,
  version,
  method,
}: Author): readonly [word: string, tone: ChangeTone] {
  if (deleted) return [method === 'LeaseExpire' ? 'expired' : 'deleted', 'bad'];
  return version === 1 ? ['created', 'good'] : ['changed', 'quiet'];
}

/** Returns '' if the author is unknown. */
export function authorName({ user, method, timeMs }: Author): string {
  if (method === 'LeaseExpire') return 'lease expiry';
  if (user !== '') return user;
  return timeMs === 0 ? '' : 'anonymous';
}

/** `10.0.0.7 via gateway g1` */
export function authorAddress({ address, gateway }: Author): string {
  const parts = [address, gateway === '' ? '' : `via gateway ${gateway}`];
  return parts.filter((part) => part !== '').join(' ');
}
