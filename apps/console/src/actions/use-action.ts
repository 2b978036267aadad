/** Runs a component's changes one at a time, and cancels them. */
import { useRef } from 'preact/hooks';
import { useRerender } from '../components/hooks.js';
import { createAction } from '../login-session.js';
import type { Action, ActionTask } from './action.js';
import { cancelAndReport } from './canceled-notice.js';

export interface ActionRunner {
  readonly isBusy: boolean;
  /** Returns null if the action was canceled, or did not start because another is running. */
  run<T>(
    task: ActionTask<T>,
    validate?: () => Promise<void>,
  ): Promise<{ readonly value: T } | null>;
  /** `isByUser` is false if the action has only lost its dialog, so that a success is no surprise. */
  cancel(isByUser: boolean): void;
}

/** `title` names the change in the report of a cancellation. */
export function useAction(title: string): ActionRunner {
  const running = useRef<Action | null>(null);
  const rerender = useRerender();
  const setRunning = (action: Action | null): void => {
    running.current = action;
    rerender();
  };
  return {
    isBusy: running.current !== null,
    async run(task, validate) {
      if (running.current !== null) return null;
      const action = createAction();
      setRunning(action);
      try {
        const value = await action.run(task, validate);
        return action.isCanceled ? null : { value };
      } catch (error) {
        if (action.isCanceled) return null;
        throw error;
      } finally {
        setRunning(null);
      }
    },
    cancel(isByUser) {
      const { current: action } = running;
      if (action?.isCanceled === false) void cancelAndReport(action, title, isByUser);
    },
  };
}
