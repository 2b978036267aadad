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

function notifyAll(this: AbortSignal): void {
  const subscribers = subscribersBySignal.get(this);
  subscribersBySignal.delete(this);
  for (const subscriber of subscribers ?? []) subscriber.aborted(this.reason);
}
