/** The entry point of `conclave-gateway`. */
import { exportOverOtlp } from '@conclave/otlp';
import { applyMemoryBudget, enableNativeCrc32c, runService, versionText } from '@conclave/process';
import { GATEWAY_CATALOGUE } from '@conclave/telemetry';
import { composeEnvironment } from './compose-environment.js';
import { type GatewayConfig, loadConfig, usage } from './config.js';
import { Gateway } from './gateway.js';

/** The process exits this long after `--shutdown-grace` even if shutdown has not finished. */
const CLOSE_MS_MAX = 2_500;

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
    applyMemoryBudget(config.memoryLimit, config.memory, lifecycle.telemetry);
    const gateway = await Gateway.start(config, lifecycle.telemetry, tracer);
    lifecycle.onShutdown(() => gateway.stop());
  },
});
