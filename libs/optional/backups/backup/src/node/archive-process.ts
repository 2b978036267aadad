/**
 * Reads the continuous backup in a child process. Unlike a thread, it shares neither memory nor the
 * thread pool with the member, and its failure cannot stop the member.
 */
import { fork } from 'node:child_process';
import { open } from 'node:fs/promises';
import { formatBytes, prefixRangeEnd } from '@conclave/base';
import type { ProgressReporter } from '@conclave/migration';
import { type ArchiveSource, withArchive } from '../restore/archive-reader.js';
import { type LivePoint, onTimeline, verifyLivePoint } from '../restore/verify-point.js';
import { listTimelines } from '../restore/timeline-summary.js';
import { withArchivedRange } from '../restore/restore-point.js';
import { ignoreHangUpIfDetached, minimizeMemory } from '@conclave/process';
import { type ArchiveRange, RangeResponse } from '@conclave/wire';
import type { MemoryGuard } from './memory-guard.js';

export interface ExtractRequest {
  readonly timelineId: string;
  readonly revision: number;
  /** Not empty. */
  readonly prefix: Uint8Array;
  /** Receives an encoded `RangeResponse`. */
  readonly file: string;
}

/** The console holds no more than this. */
const EXTRACT_BYTES_MAX = 64 * 1024 * 1024;

const JOBS = {
  verify: (source: ArchiveSource, live: LivePoint) => verifyLivePoint(source, live, throttle()),
  list: (source: ArchiveSource, timelineId: string) =>
    withArchive(source, async (archive) => {
      const summaries = await listTimelines(archive);
      const ranges = summaries.flatMap(({ timeline, ranges: own }) =>
        own.map(({ first, last }): ArchiveRange => ({
          timeline: timeline.number,
          isOwn: timeline.id === timelineId,
          firstRevision: first.revision,
          firstMs: first.timeMs,
          lastRevision: last.revision,
          lastMs: last.timeMs,
        })),
      );
      const problems = summaries.flatMap((one) => one.problems.map(({ message }) => message));
      return { ranges: ranges.slice(-LISTED_MAX), problems: problems.slice(-LISTED_MAX) };
    }),
  async extract(source: ArchiveSource, { timelineId, revision, prefix, file }: ExtractRequest) {
    const range = { key: prefix, rangeEnd: prefixRangeEnd(prefix) };
    const own = await onTimeline(source, timelineId);
    await withArchivedRange(
      own,
      { type: 'revision', revision },
      range,
      throttle(0),
      async ({ kvs }) => {
        const output = await open(file, 'w', 0o600);
        let bytes = 0;
        // Concatenated messages decode as one.
        for await (const kv of kvs) {
          const record = RangeResponse.encode(RangeResponse.create({ kvs: [kv] }));
          if ((bytes += record.length) > EXTRACT_BYTES_MAX) {
            throw new Error(
              `the prefix exceeds ${formatBytes(EXTRACT_BYTES_MAX)}; use conclavectl rollback --from`,
            );
          }
          await output.writeFile(record);
        }
        await output.close();
      },
    );
  },
};

type Jobs = typeof JOBS;
export type JobName = keyof Jobs;
export type JobInput<Name extends JobName> = Parameters<Jobs[Name]>[1];
export type JobResult<Name extends JobName> = Awaited<ReturnType<Jobs[Name]>>;

export interface Job<Name extends JobName> {
  readonly name: Name;
  readonly source: Pick<ArchiveSource, 'url' | 'keyFile'>;
  readonly input: JobInput<Name>;
}

export interface JobOutcome<Name extends JobName> {
  readonly result: JobResult<Name>;
  /** Of the member and its children together. 0 if it is unknown. */
  readonly peakBytes: number;
}

/** The job did not run or was interrupted, which says nothing about the backup. */
export class JobSkipped extends Error {}

type Report<T> = { readonly result: T } | { readonly error: string };

const ARGUMENT = 'read-backup-for-parent';
const LISTED_MAX = 100;
/** A verification rests this many times as long as it has worked, which also limits its I/O. */
const REST_FACTOR = 3;
/** Well below the timeout of a download, which continues to run during a rest. */
const REST_MS_MAX = 2_000;

export function isArchiveProcess(): boolean {
  return process.send !== undefined && process.argv[2] === ARGUMENT;
}

/** Settles only after the process has exited. */
export function runInChildProcess<Name extends JobName>(
  job: Job<Name>,
  scratchDirectory: string,
  signal: AbortSignal,
  guard: MemoryGuard,
): Promise<JobOutcome<Name>> {
  const child = fork(__filename, [ARGUMENT], {
    env: { ...process.env, TMPDIR: scratchDirectory },
    // Helper threads of the garbage collector would compete with the member.
    execArgv: ['--single-threaded-gc'],
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    serialization: 'advanced',
    signal,
    killSignal: 'SIGKILL',
  });
  const memory = guard.watch(child);
  let report: Report<JobResult<Name>> | null = null;
  child.on('message', (message: NonNullable<typeof report>) => (report = message));
  child.on('error', ({ message }) => (report ??= { error: message }));
  child.once('spawn', () => child.send(job));
  return new Promise((resolve, reject) => {
    child.once('close', (code, exitSignal) => {
      guard.unwatch(child);
      const { peakBytes, isExceeded } = memory;
      const exit = `the process that reads the backup exited with ${exitSignal ?? code}`;
      const full = `reading the backup was stopped at ${formatBytes(peakBytes)} of memory, including the member; raise the memory limit`;
      if (report !== null && 'result' in report) resolve({ result: report.result, peakBytes });
      else if (signal.aborted) reject(new JobSkipped('it was interrupted'));
      else if (isExceeded) reject(new JobSkipped(full));
      // Only another process sends these signals.
      else if (/KILL|TERM|INT/.test(exitSignal ?? '')) reject(new JobSkipped(exit));
      else reject(new Error(report?.error ?? exit));
    });
  });
}

/** The entry point of the child process. */
export function runArchiveProcess(): void {
  ignoreHangUpIfDetached('server');
  minimizeMemory();
  process.once('disconnect', () => process.exit());
  process.once('message', ({ name, source, input }: Job<JobName>) => {
    void Promise.resolve()
      .then((): unknown => JOBS[name]({ ...source, savesMemory: true }, input as never))
      .then(
        (result) => ({ result }),
        ({ message }: Error) => ({ error: message }),
      )
      .then((report) => process.send?.(report, () => process.disconnect?.()));
  });
}

/** Blocks after each object, because progress is reported synchronously. */
function throttle(restFactor = REST_FACTOR): ProgressReporter {
  const never = new Int32Array(new SharedArrayBuffer(4));
  let used = process.cpuUsage();
  return {
    show() {
      const { user, system } = process.cpuUsage(used);
      Atomics.wait(never, 0, 0, Math.min(REST_MS_MAX, (restFactor * (user + system)) / 1_000));
      used = process.cpuUsage();
    },
    end: () => undefined,
  };
}
