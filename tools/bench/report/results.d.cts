// Types of the parts of results.cjs that TypeScript modules use.

export type Figures = Record<string, number | null>;

export interface Point {
  x: number;
  runs: Record<string, Figures[]>;
}

export interface Results<P extends Point = Point> {
  machine: object;
  scenarios: Record<string, P[]>;
}

export interface Spread {
  median: number;
  min: number;
  max: number;
}

interface Series {
  system: string;
  figure: string;
}

export function etcdsOf(results: Results): string[];
export function figureOf(point: Point | undefined, system: string, figure: string): Spread | null;
export function ratioOf(point: Point | undefined, ours: Series, base: Series): Spread | null;
export function machineOf(): object;
export function rounded(run: Figures): Figures;
export function textOf(results: Results): string;
