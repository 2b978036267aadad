/** `conclavectl apply FILE`: makes a cluster's users, roles, quotas and initial keys match a file. */
import { escapeText } from '@conclave/base';
import { plural } from '@conclave/diagnostics';
import type { Endpoints } from '../../shared/connection/endpoints.js';
import { EXIT_INVALID_INPUT, ExitError, UsageError } from '../../shared/subcommand/errors.js';
import { type NativeContext, nativeCommand } from '../../shared/subcommand/native-command.js';
import type { AccessStep } from './access-model.js';
import {
  callerOf,
  checkDeclaration,
  checkGateways,
  checkNoRemovals,
  checkQuotas,
  checkRootAccess,
} from './check-declaration.js';
import { readClusterState } from './cluster-state.js';
import type { ClusterState, Declaration } from './declaration.js';
import { APPLY } from './flags.js';
import {
  beginInitialRun,
  endInitialRun,
  isInitializing,
  needsInitialRun,
  skipInitialRun,
} from './initial-run.js';
import { type PasswordOptions, comparePasswords, repetitionAdvice } from './passwords.js';
import { type ChangePlan, planChanges } from './plan-changes.js';
import { readDeclaration } from './read-declaration.js';
import { ChangeSender, batchesOf } from './send-changes.js';

export const applyCommand = nativeCommand(APPLY, apply, { formats: ['simple'] });

async function apply(context: NativeContext): Promise<void> {
  const { flags, endpoints, out } = context;
  const [file, more] = flags.words;
  if (file === undefined || more !== undefined)
    throw new UsageError('apply requires exactly one FILE argument');
  const [prunes, isDryRun, isInitial] = [
    flags.bool('prune'),
    flags.bool('dry-run'),
    flags.bool('initial'),
  ];
  if (isInitial && !(await needsInitialRun(endpoints)))
    return skipInitialRun(
      context,
      file,
      readDeclaration(file, { skipsPasswords: true }).declaration,
    );
  const { declaration: wanted, mayBeTruncated } = readDeclaration(file);
  if (Array.isArray(wanted)) throw invalid(file, wanted);
  const options = { prunes, isInitial, caller: callerOf(context) };
  const plan = await compare(endpoints, wanted, options);
  const problems = [
    ...(mayBeTruncated ? checkNoRemovals(plan.changes) : []),
    ...plan.problems,
    ...checkDeclaration(
      wanted,
      plan.state,
      flags.isSet('prune') ? prunes : undefined,
      options.caller,
    ),
    ...(await checkRootAccess(context, wanted, plan.state)),
    ...(await checkGateways(context, wanted, plan.state)),
    ...checkQuotas(wanted, plan.state, prunes),
  ];
  if (problems.length > 0) throw invalid(file, problems);
  for (const warning of plan.warnings) context.err.print(`Warning: ${warning}`);
  if (isDryRun) for (const { text } of plan.changes) out.print(text);
  else if (!(await execute(context, file, wanted, plan, options))) return;
  for (const line of summary(wanted, plan, isDryRun)) out.print(line);
}

interface ApplyOptions extends PasswordOptions {
  readonly prunes: boolean;
}

interface Comparison extends ChangePlan {
  readonly state: ClusterState;
  readonly problems: readonly string[];
  readonly warnings: readonly string[];
}

async function compare(
  endpoints: Endpoints,
  wanted: Declaration,
  options: ApplyOptions,
): Promise<Comparison> {
  const state = await readClusterState(endpoints, [...(wanted.keys?.keys() ?? [])]);
  const { passwords, problems } = await comparePasswords(
    endpoints.connection,
    wanted,
    state,
    options,
  );
  const plan = planChanges(wanted, state, { ...options, passwords });
  const warnings = [...plan.interruptions].map(([name, step]) => interruptionWarning(name, step));
  return { state, problems, warnings, ...plan };
}

function interruptionWarning(user: string, { type, changes }: AccessStep): string {
  const reason =
    type === 'recreate-user'
      ? 'adding or removing a password deletes the user and creates it again'
      : `no order was found that avoids this at "${changes[0]?.text}" without granting too much. To avoid it, first give the user that access through an additional role, and remove that role afterwards`;
  return `user ${escapeText(user)} will briefly lose access that the file keeps, which cancels its watches on those keys: ${reason}`;
}

/** Returns false if this is an initial run, and another run has superseded it. */
async function execute(
  context: NativeContext,
  file: string,
  wanted: Declaration,
  { changes, state }: Comparison,
  options: ApplyOptions,
): Promise<boolean> {
  const { endpoints, out } = context;
  const { isInitial } = options;
  const advice = repetitionAdvice(wanted, state, options);
  const sender = new ChangeSender(endpoints, advice, ({ text }) => out.print(text));
  try {
    await (isInitial ? beginInitialRun(endpoints) : endInitialRun(endpoints));
    for (const batch of batchesOf(changes)) {
      if (isInitial && !(await isInitializing(sender.endpoints))) {
        await skipInitialRun({ ...context, endpoints: sender.endpoints }, file, wanted);
        return false;
      }
      await sender.send(batch);
    }
    if (changes.length > 0) {
      // The requests are not atomic, so another client may have interfered. Clients are free to delete keys.
      const final = { ...options, isFinalCheck: true };
      const rest = await compare(sender.endpoints, { ...wanted, keys: undefined }, final);
      const lines = [...rest.problems, ...rest.changes.map(({ text }) => text)];
      if (lines.length > 0)
        throw new Error(
          `the changes above were made, but the cluster still differs from the file:\n  ${lines.join('\n  ')}`,
        );
    }
    if (isInitial) await endInitialRun(sender.endpoints);
    return true;
  } finally {
    sender.endpoints.close();
  }
}

function* summary(
  wanted: Declaration,
  { state, changes, unpruned }: Comparison,
  isDryRun: boolean,
): Generator<string> {
  if (changes.length === 0) yield 'nothing to change';
  else yield `${plural(changes.length, 'change')} ${isDryRun ? 'would be made' : 'made'}`;
  const differing = [...state.keys].filter(([key, value]) => wanted.keys?.get(key) !== value);
  if (differing.length > 0)
    yield `kept ${plural(differing.length, 'key')} with another value than in the file`;
  if (unpruned > 0)
    yield `kept ${plural(unpruned, 'item')} that the file omits; to list them, add --prune --dry-run`;
}

function invalid(file: string, problems: readonly string[]): ExitError {
  const lines = problems.map((problem) => `\n  ${problem}`).join('');
  return new ExitError(`cannot apply ${file}, so nothing was changed:${lines}`, EXIT_INVALID_INPUT);
}
