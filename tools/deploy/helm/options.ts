/** The command line of the Helm deployment test. */
import { parseArgs } from 'node:util';

export const PROFILES = ['plain', 'secure'] as const;
export type Profile = (typeof PROFILES)[number];

export interface Options {
  /** At least one of the two is set. */
  readonly kubeconfig: string | undefined;
  readonly context: string | undefined;
  readonly image: string;
  readonly upgradeImage: string;
  readonly profiles: readonly Profile[];
  readonly scenarios: readonly string[];
  /** Additional `--set` arguments for Helm. */
  readonly sets: readonly string[];
  readonly largeMegabytes: number;
  readonly backupUrl: string | undefined;
  readonly checksTimes: boolean;
  readonly keep: boolean;
}

export function usage(scenarios: readonly string[]): string {
  return `Usage: npm run deploy:test -- --helm --context NAME --image NAME:TAG [OPTIONS]

Installs deploy/helm in a new namespace of that cluster, and tests it under continuous writes.

  --context NAME            the cluster to use; this or --kubeconfig is required
  --kubeconfig FILE         without --context, selects the current context of the file
  --image NAME:TAG          the Conclave image, which the cluster must be able to run
  --upgrade-image NAME:TAG  the image after the rolling upgrade; defaults to --image
  --profiles LIST           plain, secure (TLS, authentication, discovery); defaults to both
  --scenarios LIST          defaults to all: ${scenarios.join(', ')}
  --set KEY=VALUE           a chart value, such as image.pullPolicy=Never; can be repeated
  --large-megabytes N       the data size of wipe-large; defaults to 1000
  --backup-url URL          an s3:// URL that pods can reach; enables the restore scenario, with
                            AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY as credentials
  --ignore-time-limits      reports the time of a wipe without failing if it is too long
  --keep                    leaves the namespace in place`;
}

/** Throws an error for the user if the arguments are invalid. */
export function parseOptions(args: string[], scenarios: readonly string[]): Options {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean', default: false } as const;
  const { values } = parseArgs({
    args,
    options: {
      helm: flag,
      kubeconfig: text,
      context: text,
      image: text,
      'upgrade-image': text,
      profiles: text,
      scenarios: text,
      set: { type: 'string', multiple: true, default: [] },
      'large-megabytes': { type: 'string', default: '1000' },
      'backup-url': text,
      'ignore-time-limits': flag,
      keep: flag,
    },
  });
  const { kubeconfig, context, image = '' } = values;
  if (!kubeconfig && !context) {
    throw new Error('set --context or --kubeconfig; this test never uses the default cluster');
  }
  const upgradeImage = values['upgrade-image'] ?? image;
  for (const name of [image, upgradeImage]) {
    if (!/^[^@]+:[^:/]+$/.test(name)) throw new Error(`an image must be NAME:TAG, got "${name}"`);
  }
  const megabytes = values['large-megabytes'];
  if (!/^[1-9]\d*$/.test(megabytes)) {
    throw new Error(`--large-megabytes must be a positive integer, got ${megabytes}`);
  }
  return {
    kubeconfig,
    context,
    image,
    upgradeImage,
    profiles: selection('--profiles', values.profiles, PROFILES),
    scenarios: selection('--scenarios', values.scenarios, scenarios),
    sets: values.set,
    largeMegabytes: Number(megabytes),
    backupUrl: values['backup-url'],
    checksTimes: !values['ignore-time-limits'],
    keep: values.keep,
  };
}

function selection<T extends string>(
  flag: string,
  list: string | undefined,
  known: readonly T[],
): readonly T[] {
  return (
    list?.split(',').map((name) => {
      const found = known.find((one) => one === name);
      if (found === undefined)
        throw new Error(`${flag}: ${name} is not one of ${known.join(', ')}`);
      return found;
    }) ?? known
  );
}
