/** The entry point of `conclave-gateway`. */
import { writeSync } from 'node:fs';
import { exportOverOtlp } from '@conclave/otlp';
import {
  type ProcessLifecycle,
  applyMemoryBudget,
  enableNativeCrc32c,
  runService,
  versionText,
} from '@conclave/process';
import { GATEWAY_CATALOGUE } from '@conclave/telemetry';
import { composeEnvironment } from './compose-environment.js';
import { type GatewayConfig, loadConfig, tokenClients, usage } from './config.js';
import { GatewayTls } from './gateway-tls.js';
import { Gateway } from './gateway.js';
import { refuseOpenPublication } from './open-publication.js';

/** The process exits this long after `--shutdown-grace` even if shutdown has not finished. */
const CLOSE_MS_MAX = 2_500;

/** Throws if a TLS file cannot be used. */
function dryRun(config: GatewayConfig, lifecycle: ProcessLifecycle): Promise<never> {
  new GatewayTls(config, lifecycle.telemetry).refresh();
  tokenClients(config.discovery);
  writeSync(1, 'The settings are valid, and the gateway would start.\n');
  lifecycle.scheduleExit(0, 0);
  return new Promise(() => undefined);
}

enableNativeCrc32c();
runService<GatewayConfig>({
  program: 'conclave-gateway',
  nameOf: (config) => config.name,
  load: (args, env) => loadConfig(args, composeEnvironment(env)),
  show: (what) => (what === 'version' ? versionText() : usage(what)),
  stopMsMax: (config) => config.shutdownGraceMs + CLOSE_MS_MAX,
  catalogue: GATEWAY_CATALOGUE,
  startExport: exportOverOtlp,
  async start(config, lifecycle, tracer) {
    await refuseOpenPublication(config, process.env, lifecycle.telemetry);
    if (config.dryRun) return dryRun(config, lifecycle);
    applyMemoryBudget(config.memoryLimit, config.memory, lifecycle.telemetry);
    const gateway = await Gateway.start(config, lifecycle.telemetry, tracer);
    lifecycle.onShutdown(() => gateway.stop());
  },
});
