/** Runs the commands that `conclavectl doctor` prints, in any deployment. */
import assert from 'node:assert/strict';
import { until } from '@conclave/testkit/until';

export interface PrintedFinding {
  readonly code: string;
  readonly cure: string;
  readonly cureCommands: readonly string[];
  readonly commands?: readonly string[];
}

export interface AdvisedSite {
  /** Resolves to the standard output, whatever the exit code. */
  conclavectl(args: string): Promise<string>;
  /** Runs a line in the operator's shell, and rejects if it fails. */
  shell(line: string): Promise<unknown>;
}

const WAIT_MS = 120_000;

/** Waits until `doctor` reports the finding, runs `act`, and waits until the finding is gone. */
export async function resolveFinding(
  site: AdvisedSite,
  code: string,
  act: (finding: PrintedFinding) => Promise<unknown>,
): Promise<void> {
  let findings: PrintedFinding[] | undefined;
  const find = async (): Promise<PrintedFinding | undefined> => {
    ({ findings } = JSON.parse((await site.conclavectl('doctor -w json')) || '{}'));
    return findings?.find((one) => one.code === code);
  };
  let found: PrintedFinding | undefined;
  await until(`doctor reports ${code}`, async () => (found = await find()) !== undefined, WAIT_MS);
  await act(found as PrintedFinding);
  const isGone = async (): Promise<boolean> =>
    (await find()) === undefined && findings?.every((one) => one.code !== 'no-answer') === true;
  await until(`${code} is gone`, isGone, WAIT_MS);
}

/** Runs the printed command at `index`, with `values` for its placeholders. */
export function followAdvice(
  site: AdvisedSite,
  code: string,
  values: Readonly<Record<string, string>> = {},
  index = 0,
): Promise<void> {
  return resolveFinding(site, code, ({ cure, cureCommands }) => {
    const command = cureCommands.at(index);
    assert.ok(command !== undefined && cure.includes(command), `no command in: ${cure}`);
    return site.shell(command.replaceAll(/\b[A-Z][A-Z_-]*\b/g, (word) => values[word] ?? word));
  });
}

/** A lock's fencing token is the revision at which its key was created. */
export async function nextToken(site: AdvisedSite): Promise<number> {
  let output = '';
  await until(
    'a write',
    async () => (output = await site.conclavectl('put advice-token v -w json')) !== '',
    WAIT_MS,
  );
  return JSON.parse(output).header.revision;
}

/** Creates and resolves the findings that need only a client. It leaves the cluster as it was. */
export async function followClientAdvice(site: AdvisedSite): Promise<void> {
  const token = await nextToken(site);
  await site.conclavectl('quota set advice-token --keys 1');
  await followAdvice(site, 'prefix-full', { N: '10' });
  await site.conclavectl('quota remove advice-token');
  const add = 'member add unused --learner --peer-urls https://127.0.0.1:1';
  await until('a learner is added', async () => (await site.conclavectl(add)) !== '', WAIT_MS);
  await followAdvice(site, 'not-started');
  assert.ok((await nextToken(site)) > token);
  await site.conclavectl('del advice-token');
}
