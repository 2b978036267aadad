/** Copies of a build in which one mechanism of the overload control is disabled. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { bundle } from '../../../apps/e2e/src/testing/process.js';
import { UsageError } from '../../command.js';
import { ROOT } from '../../workspace/files.js';

/** The bundler may rename the parameters of `InputScheduler.submit`. */
const unpaced = (kinds: string) =>
  [
    'const isBusy = this.#connections.meter.isBusy;',
    `if (/${kinds}/.test(arguments[1])) return arguments[2].run(), false;`,
  ] as const;

/** Each inserts code after a text that occurs once in the bundles of the member and the gateway. */
const ABLATIONS: Readonly<Record<string, readonly [after: string, code: string]>> = {
  window: ['return isWithinMax &&', ' !this.#budget.isSpent || false &&'],
  reserve: ['const isModest =', ' true ? false :'],
  'light-first': ['const isLight = !this.isHeavy &&', 'false &&'],
  'fair-order': ['peek(isFair) {', 'isFair = false;'],
  'newest-first': ['this.#isFutile = missed > 1', ' && false'],
  'read-queue': unpaced('read'),
  'request-queue': unpaced('request'),
  'connection-queue': unpaced('tls|http'),
  suspension: ['suspend(connection, calls) {', 'return;'],
  'suspension-by-share': ['runner.exceedsShare', '?.none'],
  'skip-canceled': ['resetsIn(chunk) {', 'return new Set();'],
  'short-backlog': ['accepted(connections) {', 'return;'],
};
export const MECHANISMS = Object.keys(ABLATIONS);

/** Returns the text of a member's or a gateway's bundle, with one mechanism disabled. */
export function disable(mechanism: string, source: string): string {
  const ablation = ABLATIONS[mechanism];
  if (ablation === undefined)
    throw new UsageError(`--without must be one of ${MECHANISMS.join(', ')}, got ${mechanism}`);
  const [after, code] = ablation;
  const parts = source.split(after);
  if (parts.length !== 2)
    throw new Error(`${mechanism}: the build has ${after} ${parts.length - 1} times, not once`);
  return parts.join(after + code);
}

/** Returns the `conclave-node.js` of a copy of the build that has `node`, or else of this build. */
export function buildWithout(mechanism: string, node: string): string {
  const nodeBundle = node || bundle('node');
  // The copy needs the native modules of the workspace.
  const folder = path.join(ROOT, 'node_modules/.cache/ablation');
  fs.rmSync(folder, { recursive: true, force: true });
  fs.cpSync(path.dirname(nodeBundle), folder, { recursive: true });
  for (const program of ['node', 'gateway']) {
    const file = path.join(folder, `conclave-${program}.program.js`);
    fs.writeFileSync(file, disable(mechanism, fs.readFileSync(file, 'utf8')));
  }
  return path.join(folder, path.basename(nodeBundle));
}
