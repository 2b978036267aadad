/**
 * Maintains a running member's data directory. It converts the directory once the upgrade is finalized,
 * and stops the member if a file is lost that cannot be written again, or if the directory was replaced.
 */
import { type DiskFailure, type Engine, type Verdict, fatalCauseOf } from '@conclave/base';
import type { VerifyData } from '@conclave/member';
import { Feature } from '@conclave/statemachine';
import { type MemberDirectory, withDirectoryNames } from '@conclave/storage';
import { backgroundVerifier } from '@conclave/storage/inspect';
import { restoreIdentity } from './config/derived-identity.js';
import type { NodeContext } from './node-context.js';

const RENAME_RETRY_MS = 60_000;
const CHECK_INTERVAL_MS = 10_000;
const ADVICE = 'exclude the data directory from cleanup jobs';

export class DirectoryUpkeep {
  readonly #context: NodeContext;
  readonly #engine: () => Engine;
  #renameMs = 0;
  #renamed: Promise<void> = Promise.resolve();
  #checkMs: number | null = null;

  constructor(context: NodeContext, engine: () => Engine) {
    this.#context = context;
    this.#engine = engine;
    context.opened.home.rememberFiles();
  }

  poll(nowMs: number): void {
    const { opened, hooks, telemetry } = this.#context;
    if (nowMs >= this.#renameMs && opened.machine.feature >= Feature.RAFT_FILE_NAMES) {
      this.#renameMs = Number.POSITIVE_INFINITY;
      this.#renamed = opened.home.renameLogFiles().catch(({ message: error }: Error) => {
        this.#renameMs = nowMs + RENAME_RETRY_MS;
        telemetry.log('warn', 'failed to rename the WAL files; retrying in a minute', {
          error,
          advice: ADVICE,
        });
      });
    }
    if (nowMs < (this.#checkMs ??= nowMs + CHECK_INTERVAL_MS)) return;
    this.#checkMs = Number.POSITIVE_INFINITY;
    this.#check().then(
      () => (this.#checkMs = null),
      (error: Error) =>
        hooks.fatal(`cannot keep the data durable: ${error.message}`, fatalCauseOf(error)),
    );
  }

  /** Resolves when no rename is in progress. A rename uses descriptors that the log closes when it stops. */
  get renamed(): Promise<void> {
    return this.#renamed;
  }

  /** A shutdown is the last chance to write a lost file again. */
  async stop(logFailure: DiskFailure | null): Promise<void> {
    const failure = await this.#check().then(
      () => logFailure,
      (error: Error) => error,
    );
    if (failure !== null)
      this.#context.telemetry.log('error', `cannot keep the data durable: ${failure.message}`);
  }

  async #check(): Promise<void> {
    const { config, opened, telemetry } = this.#context;
    const restored = await opened.home.restoreFiles(this.#engine());
    restored.push(...(await restoreIdentity(opened.home.locked.data, config.derivedIdentity)));
    for (const path of restored.map(withDirectoryNames))
      telemetry.log('warn', 'restored a deleted or altered file', { path, advice: ADVICE });
  }
}

/** The verifier reads by path, so its verdict counts only while the directory is in place. */
export function ownDataVerifier(home: MemberDirectory): VerifyData {
  const verify = backgroundVerifier(home.path);
  return (isUrgent, done) => {
    let isCanceled = false;
    const report = (verdict: Verdict): void => process.nextTick(() => isCanceled || done(verdict));
    const cancel = verify(isUrgent, (verdict) => {
      home.checkInPlace().then(
        () => report(verdict),
        ({ message }: Error) => report({ type: 'unknown', message }),
      );
    });
    return () => {
      isCanceled = true;
      cancel();
    };
  };
}
