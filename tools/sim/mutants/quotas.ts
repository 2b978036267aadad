/** Level 2 mutants: quotas by prefix. */
import type { Mutant } from './mutant.js';

const TRACKER = 'libs/core/state/mvcc/src/usage/usage-tracker.ts';
const LIMITS = 'libs/core/state/mvcc/src/usage/size-limits.ts';
const QUOTAS = 'libs/core/state/statemachine/src/quotas/quotas.ts';

const override = { members: 3, newcomers: false, prefixQuotas: true };
const draw = { override };
const withRestarts = { override, kinds: ['kill', 'kill-all'], member: { flushIntervalMs: 50 } };

export const QUOTA_MUTANTS: Mutant[] = [
  {
    id: '120',
    what: 'a delete does not free the allowance of its prefix',
    limit: 10,
    draw,
    file: TRACKER,
    find: 'usage.bytes += bytes;',
    replace: 'if (isPut) usage.bytes += bytes;',
  },
  {
    id: '121',
    what: 'a write is checked only against the innermost prefix',
    limit: 10,
    draw,
    file: LIMITS,
    find: 'if (!usage.hasSizeLimit) continue;',
    replace: 'if (!usage.hasSizeLimit || usage !== state.usage.innermost(key)) continue;',
  },
  {
    id: '122',
    what: 'a transaction is credited for deletes outside the full prefix',
    limit: 30,
    draw,
    file: LIMITS,
    find: '.within(usage.range)',
    replace: ".within({ key: '', end: null })",
  },
  {
    id: '123',
    what: 'a put is checked before the usage has been counted',
    limit: 200,
    draw: withRestarts,
    file: LIMITS,
    find: 'if (usage.countedTo !== null) yield (resume) => state.usage.whenCounted(resume);',
    replace: '',
  },
  {
    id: '124',
    what: 'a change to a key that has not been counted yet is counted twice',
    limit: 60,
    draw: withRestarts,
    file: TRACKER,
    find: 'if (!usage.hasCounted(key)) continue;',
    replace: '',
  },
  {
    id: '125',
    what: 'a removed quota returns after a restart',
    limit: 30,
    draw: withRestarts,
    file: QUOTAS,
    find: "ops.push({ type: 'delete', key: rowKey(prefix) });",
    replace: 'continue;',
  },
  {
    id: '126',
    what: 'a member keeps its old quotas when it installs a snapshot',
    limit: 60,
    draw: { override, kinds: ['lag'], member: { snapshotCount: 5, catchUpEntries: 5 } },
    file: QUOTAS,
    find: 'this.usage.clear();',
    replace: '',
  },
];
