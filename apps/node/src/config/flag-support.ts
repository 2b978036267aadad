/**
 * Warns about flags that have no effect, and rejects flags that select an unimplemented feature.
 */
import { type ConfigProblems, type Flag, type Settings, parseDurationMs } from '@conclave/process';
import { FLAG_TABLE, type NodeFlag } from './flag-table.js';

/** Values that older etcd releases accepted for flags that are otherwise implemented. */
const OLD_VALUES: readonly (readonly [flag: NodeFlag['name'], value: string, why: string])[] = [
  ['discovery-fallback', 'proxy', 'the member exits if discovery fails'],
  ['logger', 'capnslog', 'logs always use the zap format'],
];

export function checkSupport(settings: Settings, { errors, warnings }: ConfigProblems): void {
  for (const [name, value] of settings) {
    const flag = FLAG_TABLE.flags.find((candidate) => candidate.name === name);
    if (flag === undefined || flag.support === 'built' || isDefault(flag, value)) continue;
    if (flag.support === 'ignored') warnings.push(`--${name} has no effect: ${flag.help}`);
    else errors.push(`--${name} is not supported yet`);
  }
  for (const [name, value, why] of OLD_VALUES) {
    if (settings.get(name) === value) warnings.push(`--${name} ${value} has no effect: ${why}`);
  }
  const proxy = settings.get('proxy') ?? 'off';
  if (proxy !== 'off') {
    errors.push(`--proxy ${proxy} is not supported; use conclave-gateway instead`);
  }
}

function isDefault(flag: Flag, value: string): boolean {
  if (value === flag.fallback) return true;
  if (flag.type !== 'duration') return false;
  return parseDurationMs(value) === parseDurationMs(flag.fallback);
}
