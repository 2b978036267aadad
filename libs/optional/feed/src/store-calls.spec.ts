import type { ByteString, CallHandler } from '@conclave/base';
import { WatchResponse } from '@conclave/wire';
import { StoreWatch } from './store-calls.js';

test('closing a rejected watch cancels its stream once', () => {
  const rejection = WatchResponse.create({ canceled: true, cancelReason: 'no memory' });
  const cancelled = jest.fn();
  const open: CallHandler['open'] = (call) => ({
    message: () => void call.send(WatchResponse.encode(rejection)),
    halfClosed() {},
    drained() {},
    cancelled,
  });
  const sink = { changes: () => true, progress() {}, compacted() {}, end: jest.fn() };
  const range = { lo: 'a' as ByteString, hi: 'b' as ByteString };
  const watch = new StoreWatch({ open } as CallHandler, range, 1, sink);
  watch.start();
  expect(sink.end).toHaveBeenCalledWith('watch', 'the watch was rejected: no memory');
  watch.close();
  watch.close();
  expect(cancelled).toHaveBeenCalledTimes(1);
});
