/** The entry point of `conclave-node`. */
import { existsSync, rmSync, writeSync } from 'node:fs';
import { type Tracer, hideSecrets } from '@conclave/base';
import {
  type ProcessLifecycle,
  applyMemoryBudget,
  enableNativeCrc32c,
  runService,
  statusProbe,
  versionText,
} from '@conclave/process';
import { describePlan } from '@conclave/recovery';
import { loadZstd } from '@conclave/storage';
import { NODE_CATALOGUE } from '@conclave/telemetry';
import { type NodeConfig, type NodeHooks, planStart, startContext, usage } from '@conclave/node';
import { composeEnvironment } from './compose-environment.js';
import {
  FLAG_GROUPS,
  type ProgramConfig,
  STARTUP_FEATURES,
  loadConfig,
  loadFailpoints,
  runAsBackupWorker,
  runMember,
  startExport,
} from './features.js';
import { loadInImage } from './image-layout.js';
import { type Load, isThrowaway, throwawayLoader } from './throwaway.js';

/**
 * Set by the bundler. If it is false, metrics and traces are disabled so that their cost can be
 * measured.
 */
declare const CONCLAVE_TELEMETRY: boolean;

/** The process exits after this time even if shutdown has not finished. */
const STOP_MS_MAX = 5_000;

function removed(lifecycle: ProcessLifecycle, delayMs: number): void {
  if (!lifecycle.scheduleExit(0, delayMs)) return;
  statusProbe(lifecycle.telemetry).log(
    'error',
    'the member has been permanently removed from the cluster',
    {
      advice:
        'the member is shutting down; to add it again, run `conclavectl recover rejoin` and start it',
    },
  );
}

/** Prints the plan. The exit code is 1 if the member would wait, refuse, or reject automatic joins. */
async function dryRun(
  given: NodeConfig,
  lifecycle: ProcessLifecycle,
  hooks: NodeHooks,
): Promise<never> {
  // A self-signed certificate is created only by a real start.
  const hasFiles = given.selfSigned.every(({ certFile }) => existsSync(certFile));
  const config = hasFiles ? given : { ...given, clientTls: null, peerTls: null };
  const { plan, isUsable } = await planStart(
    startContext(config, lifecycle.telemetry, hooks),
    STARTUP_FEATURES,
  );
  writeSync(1, `${hideSecrets(describePlan(plan))}\n`);
  lifecycle.scheduleExit(isUsable ? 0 : 1, 0);
  return new Promise(() => undefined);
}

async function start(
  config: ProgramConfig,
  lifecycle: ProcessLifecycle,
  tracer: Tracer | null,
): Promise<void> {
  const { telemetry } = lifecycle;
  applyMemoryBudget(config.memoryLimit, config.memory, telemetry);
  const failpoints = await loadFailpoints();
  if (failpoints === null && process.env['GOFAIL_HTTP']) {
    telemetry.log('warn', 'ignoring GOFAIL_HTTP because this build does not include failpoints');
  }
  if (loadZstd().addon === null) {
    telemetry.log('warn', 'cannot load @toondepauw/node-zstd; storing new values uncompressed', {
      advice: 'reinstall Conclave on this platform with its optional dependencies',
    });
  }
  const hooks: NodeHooks = {
    fatal: (message) => lifecycle.fatal(message),
    removed: (ms) => removed(lifecycle, ms),
    failpoints,
  };
  return config.dryRun
    ? dryRun(config, lifecycle, hooks)
    : runMember(config, lifecycle, tracer, hooks);
}

/** Prints the URL once the member serves. */
const startThrowaway: typeof start = async (config, lifecycle, tracer) => {
  const remove = (): void => rmSync(config.dataDir, { recursive: true, force: true });
  lifecycle.onShutdown(() => Promise.resolve(remove()));
  await start(config, lifecycle, tracer).catch((error: unknown) => {
    remove();
    throw error;
  });
  writeSync(1, `${config.advertiseClientURLs[0]}\n`);
};

const loadWithEnvironment: Load<ProgramConfig> = (args, environment) =>
  loadInImage(args, composeEnvironment(args, environment), (env) => loadConfig(args, env));

function run(load: Load<ProgramConfig>, startMember: typeof start): void {
  runService<ProgramConfig>({
    program: 'conclave-node',
    nameOf: (config) => config.name,
    load,
    show: (what) => (what === 'version' ? versionText() : usage(FLAG_GROUPS, what)),
    stopMsMax: () => STOP_MS_MAX,
    catalogue: NODE_CATALOGUE,
    isSilent: !CONCLAVE_TELEMETRY,
    startExport,
    tracingOf: (config) => config.tracing,
    start: startMember,
  });
}

enableNativeCrc32c();
if (isThrowaway(process.argv))
  void throwawayLoader<ProgramConfig>(loadConfig).then((load) => run(load, startThrowaway));
else if (!runAsBackupWorker()) run(loadWithEnvironment, start);
