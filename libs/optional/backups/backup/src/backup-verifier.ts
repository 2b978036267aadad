/**
 * Verifies a backup file in a worker thread. Walking a bbolt file takes synchronous reads, which would
 * freeze the member if the backup directory stalled. The worker runs the member's own bundle.
 */
import { Worker, parentPort, workerData } from 'node:worker_threads';
import { checkBackup } from '@conclave/storage';

/** Resolves to the number of key versions in the file, and rejects if the file is damaged. */
export type BackupVerifier = (file: string, onProgress: (bytes: number) => void) => Promise<number>;

type Report = { readonly bytes: number } | { readonly versions: number };

export const verifyBackup: BackupVerifier = async (file, onProgress) =>
  (await checkBackup(file, onProgress)).end.versions;

export const verifyBackupInWorker: BackupVerifier = (file, onProgress) =>
  new Promise((resolve, reject) => {
    const worker = new Worker(__filename, { workerData: file });
    worker.on('message', (report: Report) => {
      if ('bytes' in report) onProgress(report.bytes);
      else resolve(report.versions);
    });
    worker.on('error', reject);
    worker.on('exit', (code) => reject(new Error(`backup verification exited with code ${code}`)));
  });

/** The worker's entry point. A rejection reaches the main thread as the worker's `error` event. */
export async function runBackupWorker(): Promise<void> {
  const send = (report: Report): void => parentPort?.postMessage(report);
  send({ versions: await verifyBackup(workerData as string, (bytes) => send({ bytes })) });
}
