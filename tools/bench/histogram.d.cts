// Types of histogram.cjs.

export class Histogram {
  readonly count: number;
  readonly max: number;
  record(ms: number): void;
  quantile(q: number): number;
}
export function median(values: readonly number[]): number;
