/** A sparkline of the changes per second over the last minute. */
import { useEffect, useState } from 'preact/hooks';
import type { VNode } from 'preact';
import { countText } from '../format/units.js';
import { type ChangeLog, RATE_SECONDS } from './change-log.js';

const HEIGHT = 24;
const BAR = 3;

export function useTick(intervalMs: number): void {
  const [, setTick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => !document.hidden && setTick((tick) => tick + 1), intervalMs);
    return () => clearInterval(timer);
  }, [intervalMs]);
}

export function Rate({ log }: { readonly log: ChangeLog }): VNode {
  useTick(1_000);
  const rates = log.rates(Date.now());
  const most = Math.max(...rates);
  const bars = rates.map((rate, at) => {
    const height = rate === 0 ? 0 : Math.max(1.5, (rate / most) * HEIGHT);
    return `M${at * BAR + 1} ${HEIGHT}v-${height.toFixed(1)}`;
  });
  const last = rates.at(-1) ?? 0;
  return (
    <div class="rate">
      {most > 0 && (
        <svg
          viewBox={`0 0 ${RATE_SECONDS * BAR} ${HEIGHT}`}
          role="img"
          aria-label={`Changes per second over the last minute (peak: ${countText(most)})`}
        >
          <path d={bars.join('')} />
        </svg>
      )}
      <span title="Changes in the last second">{countText(last)}/s</span>
      <span class="muted">{countText(log.count)} total</span>
    </div>
  );
}
