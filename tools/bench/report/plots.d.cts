// Types of plots.cjs.
import type { Spread } from './results.cjs';

export function plot(chart: {
  title: string;
  unit: string;
  xTitle: string;
  xs: string[];
  lines: { name: string; values: (Spread | null)[] }[];
}): string;
