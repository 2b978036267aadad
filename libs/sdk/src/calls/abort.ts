/**
 * A subscriber to an `AbortSignal`. Each signal gets one event listener however many subscribers it
 * has, because Node warns about a leak at the eleventh listener.
 */
export interface Abortable {
  aborted(reason: unknown): void;
}

const listening = new WeakMap<AbortSignal, Set<Abortable>>();

/**
 * Notifies `subscriber` once, unless `offAbort` removes it first. The signal must not be aborted yet.
 */
export function onAbort(signal: AbortSignal, subscriber: Abortable): void {
  let all = listening.get(signal);
  if (all === undefined) {
    listening.set(signal, (all = new Set()));
    signal.addEventListener('abort', notifyAll);
  }
  all.add(subscriber);
}

export function offAbort(signal: AbortSignal, subscriber: Abortable): void {
  const all = listening.get(signal);
  if (all === undefined || !all.delete(subscriber) || all.size > 0) return;
  listening.delete(signal);
  signal.removeEventListener('abort', notifyAll);
}

function notifyAll(this: AbortSignal): void {
  const all = listening.get(this);
  listening.delete(this);
  for (const subscriber of all ?? []) subscriber.aborted(this.reason);
}
