/** The command line of the Helm deployment test. */
import { type Options, UsageError, selection } from '../../../command.js';

export const FLAGS = {
  helm: [false, 'Selects this test'],
  context: ['', 'The cluster to use; this or --kubeconfig is required'],
  kubeconfig: ['', 'Without --context, selects the current context of this file'],
  image: ['', 'The Conclave image as NAME:TAG, which the cluster must be able to run'],
  upgradeImage: ['', 'The image after the rolling upgrade; defaults to --image'],
  chart: [
    '',
    'The chart to install, such as that of the previous release; upgrades use deploy/helm',
  ],
  profiles: [
    'plain,secure,default',
    "secure adds TLS, authentication and discovery; default has the chart's defaults",
  ],
  scenarios: ['', 'Comma-separated scenarios to run instead of all'],
  set: [[], 'A chart value, such as image.pullPolicy=Never; can be repeated'],
  largeMegabytes: [1_000, 'The data size of wipe-large'],
  backupUrl: ['', 'An s3:// URL for the backup; needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY'],
  ignoreTimeLimits: [
    false,
    'Report the time of a wipe or restart without failing if it is too long',
  ],
  keep: [false, 'Leave the namespace in place'],
} as const;

export type HelmOptions = ReturnType<typeof checkOptions>;

export function checkOptions(flags: Options<typeof FLAGS>, known: readonly string[]) {
  if (!flags.kubeconfig && !flags.context) {
    throw new UsageError('set --context or --kubeconfig; this test never uses the default cluster');
  }
  const upgradeImage = flags.upgradeImage || flags.image;
  for (const name of [flags.image, upgradeImage]) {
    if (!/^[^@]+:[^:/]+$/.test(name))
      throw new UsageError(`an image must be NAME:TAG, got "${name}"`);
  }
  const profiles = selection('profiles', flags.profiles, ['plain', 'secure', 'default']);
  const scenarios = selection('scenarios', flags.scenarios, known);
  return { ...flags, upgradeImage, profiles, scenarios };
}
