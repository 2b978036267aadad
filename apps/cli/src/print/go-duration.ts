/** Formats a duration as Go does: `2.359064ms`, `1.5s`, `1m2s`. */
export function goDuration(ms: number): string {
  const ns = Math.round(ms * 1e6);
  const inUnits = (unit: number, digits: number): string =>
    String(Number((ns / unit).toFixed(digits)));
  if (ns < 1e3) return `${ns}ns`;
  if (ns < 1e6) return `${inUnits(1e3, 3)}µs`;
  if (ns < 1e9) return `${inUnits(1e6, 6)}ms`;
  const minutes = Math.floor(ns / 60e9);
  const seconds = String(Number(((ns - minutes * 60e9) / 1e9).toFixed(9)));
  const hours = Math.floor(minutes / 60);
  if (minutes === 0) return `${seconds}s`;
  return `${hours === 0 ? '' : `${hours}h`}${minutes % 60}m${seconds}s`;
}
