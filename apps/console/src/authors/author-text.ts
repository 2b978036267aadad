/** Who made a change of a key, and what it was, in words. Pure. */
import type { Author } from '@conclave/wire';

/** Of a `Tag`. */
export type ChangeTone = 'good' | 'bad' | 'quiet';

/** `created`, `changed`, `deleted`, `ran out`. */
export function describeChange({
  deleted,
  version,
  method,
}: Author): readonly [word: string, tone: ChangeTone] {
  if (deleted) return [method === 'LeaseExpire' ? 'expired' : 'deleted', 'bad'];
  return version === 1 ? ['created', 'good'] : ['changed', 'quiet'];
}

/** Empty: nobody remembers. */
export function authorName({ user, method, timeMs }: Author): string {
  if (method === 'LeaseExpire') return 'lease expiry';
  if (user !== '') return user;
  return timeMs === 0 ? '' : 'anonymous';
}

/** `10.0.0.7 through gateway g1` */
export function authorAddress({ address, gateway }: Author): string {
  const parts = [address, gateway === '' ? '' : `via gateway ${gateway}`];
  return parts.filter((part) => part !== '').join(' ');
}
