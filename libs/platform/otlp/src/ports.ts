import type { Probe } from '@conclave/base';
import type { MetricReading } from '@conclave/telemetry';

/** Identifies the exporting process. */
export interface OtlpProcess {
  /** The member's or gateway's name. */
  readonly name: string;
  readonly version: string;
}

export interface OtlpPorts {
  readonly probe: Probe;
  /** Returns the current value of every metric. */
  readonly readings: () => readonly MetricReading[];
}
