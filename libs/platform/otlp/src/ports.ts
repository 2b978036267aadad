import type { Probe } from '@conclave/base';
import type { MetricReading } from '@conclave/telemetry';

/** Who sends. */
export interface OtlpProcess {
  /** The member's or gateway's name. */
  readonly name: string;
  readonly version: string;
}

export interface OtlpPorts {
  readonly probe: Probe;
  /** All metrics as of now. */
  readonly readings: () => readonly MetricReading[];
}
