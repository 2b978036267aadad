import { NO_PROBE } from '@conclave/base';
import { Durations } from './durations.js';

test('records each duration in seconds with its labels', () => {
  const seen: unknown[] = [];
  const durations = new Durations({
    ...NO_PROBE,
    observe: (name, value, labels = {}) => void seen.push([name, value, labels]),
  });
  durations.rangeDone(true, 1);
  durations.rangeDone(false, 2);
  durations.requestDone('Put', true, 3);
  durations.requestDone('Put', false, 4);
  durations.watchSent(0, 5);
  durations.watchSent(2, 6);
  const loop = 'etcd_debugging_server_watch_send_loop';
  expect(seen).toEqual([
    ['etcd_server_range_duration_seconds', 0.001, { success: 'true' }],
    ['etcd_server_range_duration_seconds', 0.002, { success: 'false' }],
    ['etcd_server_request_duration_seconds', 0.003, { type: 'Put', success: 'true' }],
    ['etcd_server_request_duration_seconds', 0.004, { type: 'Put', success: 'false' }],
    [`${loop}_control_stream_duration_seconds`, 0.005, {}],
    [`${loop}_watch_stream_duration_seconds`, 0.006, {}],
    [`${loop}_watch_stream_duration_per_event_seconds`, 0.003, {}],
  ]);
});
