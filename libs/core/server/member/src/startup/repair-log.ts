/** Replaces a log at start-up if only entries that the state contains are damaged. */
import {
  ConclaveError,
  type DataDirectory,
  type Engine,
  type LogDisk,
  type Probe,
  isDamage,
} from '@conclave/base';
import { openLog, salvageLog } from '@conclave/log';
import { readStateSummary } from '@conclave/statemachine';

export type OpenedLog = ReturnType<typeof openLog>;

interface RepairPorts {
  readonly home: DataDirectory & { readonly logDisk: LogDisk };
  /** Nothing has been written to it, so its state is durable. */
  readonly engine: Engine;
  readonly probe: Probe;
}

/** `done` receives the new log, or `failed` if a vote or an acknowledged entry may be lost. */
export function repairLog(
  { home, engine, probe }: RepairPorts,
  options: Parameters<typeof openLog>[1],
  failed: OpenedLog & { readonly ok: false },
  done: (log: OpenedLog) => void,
): void {
  if (!isDamage(failed) && failed.code !== 'disk') return done(failed);
  const { logDisk, current } = home;
  // A full disk is no reason to give up the data.
  const cannotWrite = ({ message }: { readonly message: string }): void =>
    done({ ok: false, code: 'disk', message: `${failed.message}; the repair failed: ${message}` });
  readStateSummary(engine, (_, state) => {
    const salvaged = state && salvageLog(logDisk, options, current.firstSegment, state);
    if (!salvaged || !(isDamage(failed) || salvaged.hasBadBlocks)) return done(failed);
    let firstSegment: number;
    try {
      firstSegment = salvaged.writeSync();
    } catch (error) {
      if (error instanceof ConclaveError) return cannotWrite(error);
      throw error;
    }
    home.switchTo({ ...current, firstSegment }, (failure) => {
      if (failure !== null) return cannotWrite(failure);
      probe.log('warn', 'repaired the WAL; the state contains all damaged entries', {
        error: failed.message,
        'applied-index': state.index,
        advice: 'check the disk, and exclude the data directory and --wal-dir from cleanup jobs',
      });
      done(openLog(logDisk, options, firstSegment));
    });
  });
}
