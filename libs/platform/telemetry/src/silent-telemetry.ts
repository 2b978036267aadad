import type { ProbeSeries } from '@conclave/base';
import { Telemetry } from './telemetry.js';

const NO_SERIES: ProbeSeries = Object.freeze({ add() {}, observe() {} });

/**
 * Logs as usual but records no metrics. It is used only by the build that measures the cost of
 * metrics.
 */
export class SilentTelemetry extends Telemetry {
  override count(): void {}

  override gauge(): void {}

  override observe(): void {}

  override series(): ProbeSeries {
    return NO_SERIES;
  }

  override watchEventLoop(): void {}
}
