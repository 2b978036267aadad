/** Waits for a cluster's continuous backup, using the members' metrics. */
import { httpGet, runApp, until } from '../process.js';
import type { TestCluster } from './cluster.js';

const UPLOAD_MS = 90_000;

/** Returns the highest value of a series on any running member. */
export async function metric({ members }: TestCluster, series: string): Promise<number> {
  const pages = await Promise.all(members.map((m) => httpGet(`${m.clientUrl}/metrics`)));
  const lines = pages.flatMap(({ body }) => body.split('\n'));
  const matching = lines.filter((line) => line.startsWith(`${series} `));
  return Math.max(...matching.map((line) => Number(line.slice(series.length))));
}

export function untilState(cluster: TestCluster, state: string): Promise<void> {
  const series = `conclave_archive_state{state="${state}"}`;
  return until(series, async () => (await metric(cluster, series)) === 1, UPLOAD_MS);
}

/** Resolves when `revision` can be restored. */
export function archived(cluster: TestCluster, revision: number): Promise<void> {
  const isArchived = async (): Promise<boolean> => {
    for (const { clientUrl } of cluster.members) {
      const { body } = await httpGet(`${clientUrl}/metrics`);
      if (Number(/^conclave_archive_revision (\S+)$/m.exec(body)?.[1]) >= revision) return true;
    }
    return false;
  };
  return until(`revision ${revision} is in the backup`, isArchived, UPLOAD_MS).catch(
    (error: Error) => {
      const logs = cluster.members.map((m) => `${m.name}: ${m.process.output.slice(-2_000)}`);
      throw new Error([error.message, ...logs].join('\n'));
    },
  );
}

/** Lets members with `--restore-from` create one empty cluster. */
export async function markAsNew(url: string): Promise<void> {
  const { code, stderr } = await runApp('cli', ['backup', 'init', '--from', url]);
  if (code !== 0) throw new Error(stderr);
}
