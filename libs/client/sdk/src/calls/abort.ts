/**
 * A subscriber to an `AbortSignal`. Each signal gets one event listener however many subscribers it
 * has, because Node warns about a leak at the eleventh listener.
 */
export interface Abortable {
  aborted(reason: unknown): void;
}

const subscribersBySignal = new WeakMap<AbortSignal, Set<Abortable>>();

/**
 * Notifies `subscriber` once, unless `offAbort` removes it first. The signal must not be aborted yet.
 */
export function onAbort(signal: AbortSignal, subscriber: Abortable): void {
  let subscribers = subscribersBySignal.get(signal);
  if (subscribers === undefined) {
    subscribersBySignal.set(signal, (subscribers = new Set()));
    signal.addEventListener('abort', notifyAll);
  }
  subscribers.add(subscriber);
}

export function offAbort(signal: AbortSignal, subscriber: Abortable): void {
  const subscribers = subscribersBySignal.get(signal);
  if (subscribers === undefined || !subscribers.delete(subscriber) || subscribers.size > 0) return;
  subscribersBySignal.delete(signal);
  signal.removeEventListener('abort', notifyAll);
}

/**
 * Calls `check`, which may abort the signal, whenever its state is read. A timer cannot run while the
 * event loop is blocked, so the code that follows the block would otherwise miss a deadline.
 */
export function checkBeforeRead(signal: AbortSignal, check: () => void): void {
  for (const name of ['aborted', 'reason', 'throwIfAborted']) {
    const get = (): unknown => {
      check();
      return Reflect.get(AbortSignal.prototype, name, signal);
    };
    Object.defineProperty(signal, name, { get, configurable: true });
  }
}

function notifyAll(this: AbortSignal): void {
  const subscribers = subscribersBySignal.get(this);
  subscribersBySignal.delete(this);
  for (const subscriber of subscribers ?? []) subscriber.aborted(this.reason);
}
