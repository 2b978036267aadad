// Types of the parts of page.cjs that TypeScript modules use.
import type { Results, Spread } from './results.cjs';

export function digits(n: number): string;
export function whole(n: number): string;
export function spread(value: Spread, text: (n: number) => string): string;
export function row(...cells: string[]): string;
export function head(...cells: string[]): string[];
export function machineLine(results: Results): string;
export function putPart(page: string, part: string[], begin: string, end: string): string;
