// Types of the parts of resource-usage.mjs that TypeScript modules use.

export function cpuSeconds(pid: number): number;
export function residentMib(pid: number): number;
export function peakResidentMib(pid: number): number;
export function loopDelays(metrics: string): { le: number; count: number }[];
