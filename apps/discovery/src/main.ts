/** The entry point of `conclave-discovery`. */
import { hostname } from 'node:os';
import { exportOverOtlp } from '@conclave/otlp';
import {
  ownVersionText,
  runService,
  SYSTEM_CLOCK,
  heartbeat,
  withStackToken,
} from '@conclave/process';
import { DISCOVERY_CATALOGUE } from '@conclave/telemetry';
import { type DiscoveryConfig, loadConfig, usage } from './config.js';
import { DiscoveryService } from './discovery-service.js';

/** The process exits this long after `--shutdown-grace` even if shutdown has not finished. */
const CLOSE_MS_MAX = 2_500;
const SAMPLE_MS = 500;

let service: DiscoveryService | null = null;

runService<DiscoveryConfig>({
  program: 'conclave-discovery',
  nameOf: () => hostname(),
  load: (args, env) => loadConfig(args, withStackToken(env)),
  show: (what) => (what === 'version' ? ownVersionText() : usage(what)),
  stopMsMax: (config) => config.shutdownGraceMs + CLOSE_MS_MAX,
  catalogue: DISCOVERY_CATALOGUE,
  refresh: () => service?.refreshGauges(),
  startExport: exportOverOtlp,
  async start(config, lifecycle, tracer) {
    // The service has no periodic work, so this only samples the event-loop delay.
    const idle = { nextPollMs: () => SYSTEM_CLOCK.monotonicMs() + SAMPLE_MS, poll() {} };
    heartbeat(idle, SAMPLE_MS, { clock: SYSTEM_CLOCK, probe: lifecycle.telemetry }).start();
    const fatal = (message: string): void => lifecycle.fatal(message);
    const started = await DiscoveryService.start(config, lifecycle.telemetry, fatal, tracer);
    service = started;
    lifecycle.onShutdown(() => started.stop());
  },
});
