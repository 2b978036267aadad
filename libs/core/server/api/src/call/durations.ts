/**
 * Records request durations in etcd's histograms. Each series is created on first use and cached,
 * because this runs for every request.
 */
import { type MetricName, type Probe, type ProbeSeries, seriesOf } from '@conclave/base';

const MS_PER_S = 1_000;
const CONTROL = 'etcd_debugging_server_watch_send_loop_control_stream_duration_seconds';
const EVENTS = 'etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds';
const EACH_EVENT = 'etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds';

export class Durations {
  readonly #probe: Probe;
  readonly #series = new Map<string, ProbeSeries>();
  readonly #requests = new Map<string, readonly [failed: ProbeSeries, succeeded: ProbeSeries]>();

  constructor(probe: Probe) {
    this.#probe = probe;
  }

  /** Records a store read. */
  rangeDone(isOk: boolean, ms: number): void {
    this.#of('etcd_server_range_duration_seconds', isOk).observe(ms / MS_PER_S);
  }

  /** Records a request, from its first check to its response. */
  requestDone(type: string, isOk: boolean, ms: number): void {
    let pair = this.#requests.get(type);
    if (pair === undefined) {
      pair = [this.#ofRequest(type, 'false'), this.#ofRequest(type, 'true')];
      this.#requests.set(type, pair);
    }
    pair[isOk ? 1 : 0].observe(ms / MS_PER_S);
  }

  /**
   * Records the encoding and sending of a watch response. One without events is a control response.
   */
  watchSent(events: number, ms: number): void {
    const seconds = ms / MS_PER_S;
    if (events === 0) {
      this.#of(CONTROL, null).observe(seconds);
      return;
    }
    this.#of(EVENTS, null).observe(seconds);
    this.#of(EACH_EVENT, null).observe(seconds / events);
  }

  #of(name: MetricName<'histogram'>, isOk: boolean | null): ProbeSeries {
    const key = isOk === false ? `${name} failed` : name;
    let series = this.#series.get(key);
    if (series === undefined) {
      const labels = isOk === null ? undefined : Object.freeze({ success: String(isOk) });
      series = seriesOf(this.#probe, name, labels);
      this.#series.set(key, series);
    }
    return series;
  }

  #ofRequest(type: string, success: string): ProbeSeries {
    const labels = Object.freeze({ type, success });
    return seriesOf(this.#probe, 'etcd_server_request_duration_seconds', labels);
  }
}
