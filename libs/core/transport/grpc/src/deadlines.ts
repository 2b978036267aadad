/** A deadline wheel that uses the process's clock and timers. */
import { DeadlineWheel as Wheel } from '@conclave/base';

export type { Timer } from '@conclave/base';

export class DeadlineWheel extends Wheel {
  constructor(nowMs: () => number = () => performance.now()) {
    super(nowMs, (ms, task) => {
      const timer = setInterval(task, ms).unref();
      return () => clearInterval(timer);
    });
  }
}
