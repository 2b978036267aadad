import { NO_PROBE } from '@conclave/base';
import { NO_TRACING_FLAGS } from '@conclave/process';
import { openSdk } from './sdk.js';
import { type OtlpSettings, otlpSettings } from './settings.js';

const SELF = { name: 'n1', version: '1' };

/** Returns the reported service name. The SDK reads `process.env` directly. */
async function reportedName(given: Record<string, string>, flag: string | null = null) {
  const env = { OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: 'http://127.0.0.1:4318', ...given };
  Object.assign(process.env, env);
  try {
    const flags = { ...NO_TRACING_FLAGS, serviceName: flag };
    const settings = otlpSettings(process.env, flags, 'conclave-node') as OtlpSettings;
    const sdk = openSdk(settings, SELF, { probe: NO_PROBE, readings: () => [] });
    await sdk.shutdown();
    return sdk.serviceName;
  } finally {
    for (const name of Object.keys(env)) delete process.env[name];
  }
}

test('the service name comes from the flag, the variable, the attributes or the program, in that order', async () => {
  const attributes = { OTEL_RESOURCE_ATTRIBUTES: 'service.name=the%20store,zone=a' };
  expect(await reportedName({})).toBe('conclave-node');
  expect(await reportedName(attributes)).toBe('the store');
  expect(await reportedName({ ...attributes, OTEL_SERVICE_NAME: 'mine' })).toBe('mine');
  expect(await reportedName({ ...attributes, OTEL_SERVICE_NAME: 'mine' }, 'flag')).toBe('flag');
});
