/**
 * The scenarios of the Helm deployment test. Each starts and ends with three members under continuous
 * writes, and returns its measurements. The caller checks that no acknowledged write is lost.
 */
import * as assert from 'node:assert/strict';
import { X509Certificate, randomBytes } from 'node:crypto';
import { KvService, type Member, PutRequest } from '@conclave/wire';
import { messageOf } from '../../../command.js';
import { seconds, until } from '../engine.js';
import {
  advice,
  keptVolumes,
  lostQuorum,
  missingVolumes,
  reinstall,
  rejoin,
  restore,
  restoreFile,
  volumesReturn,
} from './disasters.js';
import { certificateSerials } from './relay.js';
import { GATEWAYS, MEMBERS, NAME, type Release, WAIT_S, imageValues, isReady } from './release.js';
import { withdrawal } from './withdrawal.js';

export interface Scenario {
  run(release: Release): Promise<string>;
  /** Returns the reason why the scenario does not apply, or false. */
  skips?(release: Release): string | false;
  /** If set, a single failed write fails the scenario. */
  readonly failsNoWrite?: true;
}

const WIPE_S_MAX = 20;
const RESTART_S_MAX = 10;
const LARGE_WIPE_S_MAX = 60;
const VALUE_BYTES = 10_000;
const VALUES_PER_MEGABYTE = 100;

/**
 * In the default order. The rollback comes first, because it returns to the chart of the installation. The
 * large data set comes last, because it slows down the others.
 */
export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  rollback: { run: rollback, failsNoWrite: true },
  'delete-pod': { run: deletePod },
  wipe: { run: (release) => wipe(release, WIPE_S_MAX) },
  'restart-members': { run: (release) => restartAll(release, MEMBERS) },
  'restart-all': { run: (release) => restartAll(release, `app.kubernetes.io/instance=${NAME}`) },
  scale: { run: scale },
  'refused-upgrade': { run: refusedUpgrade, failsNoWrite: true },
  upgrade: { run: upgrade, failsNoWrite: true },
  'upgrade-with-downtime': { run: upgradeWithDowntime },
  'degraded-upgrade': { run: degradedUpgrade, failsNoWrite: true },
  'failed-scale-down': { run: failedScaleDown },
  'enable-tls': {
    run: enableTls,
    skips: ({ usesTls }) => usesTls && 'already has TLS',
    failsNoWrite: true,
  },
  'rotate-certificates': {
    run: rotateCertificates,
    skips: ({ usesTls }) => !usesTls && 'requires TLS',
  },
  withdrawal: { run: withdrawal, skips: ({ isSecure }) => !isSecure && 'requires authentication' },
  advice: { run: advice },
  rejoin: { run: rejoin },
  'lost-quorum': { run: lostQuorum },
  'restore-file': { run: restoreFile },
  'missing-volumes': { run: missingVolumes, skips: lacksBackup },
  restore: { run: restore, skips: lacksBackup },
  'volumes-return': { run: volumesReturn, skips: lacksBackup },
  'kept-volumes': { run: keptVolumes },
  reinstall: { run: reinstall },
  'wipe-large': { run: wipeLarge },
};

function lacksBackup({ backupUrl }: Release): string | false {
  return backupUrl === '' && 'requires --backup-url';
}

async function memberIds(release: Release): Promise<bigint[]> {
  return (await release.members()).map(({ ID }) => ID).sort((a, b) => (a < b ? -1 : 1));
}

async function podUids({ namespace }: Release, selector: string): Promise<string[]> {
  return (await namespace.pods(selector)).map(({ metadata }) => metadata.uid);
}

async function deletePod(release: Release): Promise<string> {
  const ids = await memberIds(release);
  const { name } = await release.leader();
  const time = await seconds(async () => {
    await release.namespace.kubectl('delete', 'pod', name);
    await release.whole();
  });
  assert.deepEqual(await memberIds(release), ids, 'a member with data must keep its ID');
  return `the leader's pod is ready again after ${time} s`;
}

/** Deletes the leader's pod and volume. The time includes provisioning the new volume. */
async function wipe(release: Release, secondsMax: number): Promise<string> {
  const old = await release.leader();
  const votes = ({ ID, name, isLearner }: Member): boolean =>
    name === old.name && ID !== old.ID && !isLearner;
  await release.mayStop(old.name);
  const time = await seconds(async () => {
    const objects = [`pvc/data-${old.name}`, `pod/${old.name}`];
    await release.namespace.kubectl('delete', '--wait=false', ...objects);
    await until(`${old.name} votes`, WAIT_S, async () => (await release.members()).some(votes));
  });
  await release.whole();
  const result = `the wiped leader votes again after ${time} s (limit ${secondsMax} s)`;
  assert.ok(time <= secondsMax || release.options.ignoreTimeLimits, result);
  return result;
}

async function wipeLarge(release: Release): Promise<string> {
  const { largeMegabytes } = release.options;
  let next = 0;
  const fill = async (): Promise<void> => {
    for (let megabyte = next++; megabyte < largeMegabytes; megabyte = next++) {
      const success = Array.from({ length: VALUES_PER_MEGABYTE }, (_, i) => {
        // Random values do not compress.
        const fields = {
          key: Buffer.from(`large/${megabyte}/${i}`),
          value: randomBytes(VALUE_BYTES),
        };
        return { request: { $case: 'requestPut', requestPut: PutRequest.create(fields) } } as const;
      });
      await until(`megabyte ${megabyte} is written`, WAIT_S, () =>
        release.client.request(KvService.txn, { success }),
      );
    }
  };
  await Promise.all([fill(), fill()]);
  await release.checkNoRestarts();
  release.ledger.mark();
  return `with ${largeMegabytes} MB, ${await wipe(release, LARGE_WIPE_S_MAX)}`;
}

/** Deletes the pods at once. The result assumes that the nodes' clocks agree with this machine's. */
async function restartAll(release: Release, selector: string): Promise<string> {
  const { namespace, ledger } = release;
  const [ids, before] = [await memberIds(release), await namespace.pods(MEMBERS)];
  await namespace.kubectl('delete', 'pods', `--selector=${selector}`);
  await ledger.more(10, WAIT_S);
  await release.whole();
  await until('the gateways are ready', WAIT_S, async () =>
    (await namespace.pods(GATEWAYS)).every(isReady),
  );
  assert.deepEqual(await memberIds(release), ids, 'members with data must keep their IDs');
  const after = await namespace.pods(MEMBERS);
  const moved = after.filter(({ status }, i) => status.podIP !== before[i]?.status.podIP).length;
  // The second member completes the quorum. Kubernetes rounds these times down to a second.
  const [, quorumMs = NaN] = after
    .map(({ status }) => Date.parse(status.containerStatuses?.[0]?.state.running?.startedAt ?? ''))
    .sort((a, b) => a - b);
  const time = (ledger.resumedAtMs - quorumMs) / 1000;
  const result = `writes resume ${time.toFixed(1)} s after two members run (limit ${RESTART_S_MAX} s)`;
  assert.ok(time <= RESTART_S_MAX || release.options.ignoreTimeLimits, result);
  return `${result}; ${moved} of 3 members have new addresses`;
}

/** The second scale-up starts on the volumes of removed members, and is undone by a rollback. */
async function scale(release: Release): Promise<string> {
  const pods = await podUids(release, MEMBERS);
  const resize = (size: number): Promise<number> =>
    seconds(async () => {
      await release.apply({ 'members.replicas': size });
      await release.whole(size);
    });
  const up = await resize(5);
  const { clientURLs } = await release.leader();
  await release.conclavectl('move-leader', `${NAME}-4`, '--endpoints', clientURLs.join());
  const down = await resize(3);
  const again = await resize(5);
  const back = await seconds(async () => {
    await release.namespace.helm('rollback', NAME, '--wait');
    await release.whole();
  });
  await release.apply({ 'members.replicas': 3 });
  assert.deepEqual(await podUids(release, MEMBERS), pods, 'scaling must not restart members');
  return `3 to 5 in ${up} s, to 3 in ${down} s, to 5 in ${again} s, rollback to 3 in ${back} s`;
}

/** Removes two members and then fails, because the volume size of a StatefulSet cannot change. */
async function failedScaleDown(release: Release): Promise<string> {
  const { namespace } = release;
  const size = 'members.persistence.size';
  await release.apply({ 'members.replicas': 5 });
  await release.whole(5);
  await assert.rejects(release.apply({ 'members.replicas': 3, [size]: '9Gi' }), /Forbidden/);
  assert.equal((await release.members()).length, 3);
  // Until then, the disruption budget counts the removed pods as available.
  await until('the removed pods are not ready', WAIT_S, async () => {
    return (await namespace.pods(MEMBERS)).filter(isReady).length === 3;
  });
  await until('a removed pod can be evicted', 60, () => namespace.checkEvictable(`${NAME}-4`));
  const time = await seconds(() =>
    until('a member can be evicted', 2 * WAIT_S, () => namespace.checkEvictable(`${NAME}-0`)),
  );
  await release.whole(5);
  await release.apply({ [size]: '8Gi' });
  await release.whole();
  return `the removed members rejoin after ${time} s, and a second attempt removes them`;
}

/** Values that replace the pods even if the image is the same. */
function restartWith(image: string): Record<string, string> {
  const upgraded = new Date().toISOString();
  return {
    ...imageValues(image),
    'members.podAnnotations.upgraded': upgraded,
    'gateways.podAnnotations.upgraded': upgraded,
  };
}

/** Returns how long `action` takes to replace all members and gateways with pods that run `image`. */
async function rollOut(release: Release, image: string, action: () => Promise<unknown>) {
  const selector = 'app.kubernetes.io/component in (member,gateway)';
  const old = await podUids(release, selector);
  return seconds(async () => {
    await action();
    await until(`new pods run ${image}`, WAIT_S, async () =>
      (await release.namespace.pods(selector)).every(
        ({ metadata, spec }) => !old.includes(metadata.uid) && spec.containers[0]?.image === image,
      ),
    );
    await release.whole();
  });
}

function changeImage(release: Release, image: string): Promise<number> {
  return rollOut(release, image, () => release.apply(restartWith(image)));
}

async function upgrade(release: Release): Promise<string> {
  const time = await changeImage(release, release.options.upgradeImage);
  return `all members and gateways are replaced in ${time} s`;
}

/** Each upgrade must fail with its remedy, and replace no pod. */
async function refusedUpgrade(release: Release): Promise<string> {
  const selector = 'app.kubernetes.io/component in (member,gateway)';
  const pods = await podUids(release, selector);
  const refuses = (set: string, message: RegExp) =>
    assert.rejects(release.submit({}, undefined, [`--set=${set}`, ...images]), message);
  const images = Object.entries(imageValues(release.options.upgradeImage)).map(
    ([key, value]) => `--set=${key}=${value}`,
  );
  await refuses('members.flags.quota-backend-bytes=4GB', /invalid value .*4GB/);
  await refuses('gateways.flags.log-level=quiet', /log-level.*quiet|quiet.*log-level/);
  if (!release.usesTls) {
    // Only the member's data shows this authentication.
    await release.ledger.stop();
    await release.conclavectl('user', 'add', 'root:secret');
    const enabled = await release.conclavectl('auth', 'enable').catch(messageOf);
    // A member of this release does not cut off its gateways in the first place.
    if (!enabled.includes('--peer-network-trusted')) {
      await refuses('gateways.replicas=2', /will refuse gateways/);
      await release.conclavectl('auth', 'disable', '--user=root:secret');
    }
    await release.conclavectl('user', 'delete', 'root');
    await release.connect();
  }
  assert.deepEqual(await podUids(release, selector), pods, 'a refused upgrade must restart no pod');
  return 'no pod was replaced';
}

/** Follows "Upgrade with downtime" in the Helm guide. */
async function upgradeWithDowntime(release: Release): Promise<string> {
  const ids = await memberIds(release);
  await release.namespace.kubectl('delete', 'statefulset', NAME, '--cascade=foreground');
  assert.deepEqual(await podUids(release, MEMBERS), [], 'all members must have stopped');
  const result = await upgrade(release);
  assert.deepEqual(await memberIds(release), ids, 'members must keep their data');
  return result;
}

/** Undoes one upgrade with `helm rollback`, and another by setting the image back. */
async function rollback(release: Release): Promise<string> {
  const { image, upgradeImage } = release.options;
  const ids = await memberIds(release);
  const up = await rollOut(release, upgradeImage, () =>
    release.apply({ ...restartWith(upgradeImage), 'members.autoFinalizeAfter': 'never' }),
  );
  const back = await rollOut(release, image, () =>
    release.namespace.helm('rollback', NAME, '--wait', `--timeout=${WAIT_S}s`),
  );
  await release.checkNoRestarts();
  await changeImage(release, upgradeImage);
  const tagBack = await changeImage(release, image);
  assert.deepEqual(await memberIds(release), ids, 'members must keep their data');
  return `upgrade in ${up} s, helm rollback in ${back} s, image set back in ${tagBack} s`;
}

/** Starts a rollout, which deletes the last pod first, while the first member is down. */
async function degradedUpgrade(release: Release): Promise<string> {
  const { namespace, ledger } = release;
  const [down, needed] = [`${NAME}-0`, `${NAME}-2`];
  const first = async () => (await namespace.pods(MEMBERS))[0]!;
  const { image } = (await first()).spec.containers[0]!;
  await namespace.kubectl('set', 'image', `pod/${down}`, `member=${image}-missing`);
  await until(`${down} is down`, WAIT_S, async () => !isReady(await first()));
  await rollOut(release, image, async () => {
    // `helm upgrade --wait` would give up because of the failed pod.
    await namespace.kubectl('rollout', 'restart', `sts/${NAME}`, `deployment/${NAME}-gateway`);
    await until(`${needed} waits`, WAIT_S, async () =>
      (await namespace.kubectl('logs', needed)).includes(`quorum: waiting for ${down}`),
    );
    await ledger.more(2_500, WAIT_S);
    await namespace.kubectl('delete', 'pod', down);
  });
  return `${needed} serves until ${down} is repaired`;
}

/** Follows "Enable TLS in a running cluster" in the Helm guide. */
async function enableTls(release: Release): Promise<string> {
  const { namespace } = release;
  const ids = await memberIds(release);
  const { image } = (await namespace.pods(MEMBERS))[0]!.spec.containers[0]!;
  const change = (values: Record<string, boolean>): Promise<number> =>
    rollOut(release, image, async () => {
      await release.apply(values);
      await namespace.kubectl('rollout', 'status', `statefulset/${NAME}`);
    });
  const revision = async (): Promise<string> =>
    `${(JSON.parse(await namespace.helm('status', NAME, '-o=json')) as { version: number }).version}`;
  const plaintext = await revision();
  await assert.rejects(release.apply({ 'tls.enabled': true }), /tls.allowPlaintext=true/);
  const first = await change({ 'tls.allowPlaintext': true });
  const both = await revision();
  release.usesTls = true;
  await release.connect();
  const second = await change({ 'tls.allowPlaintext': false });
  const secure = await revision();
  for (const next of [both, secure]) {
    await assert.rejects(namespace.helm('rollback', NAME, plaintext), /TLS cannot be turned off/);
    await namespace.helm('rollback', NAME, next, '--wait', `--timeout=${WAIT_S}s`);
    await namespace.kubectl('rollout', 'status', `statefulset/${NAME}`);
  }
  assert.deepEqual(await memberIds(release), ids, 'members must keep their data');
  const urls = (await release.members()).flatMap((one) => [...one.peerURLs, ...one.clientURLs]);
  assert.doesNotMatch(urls.join(), /http:/);
  return `both schemes after ${first} s, only TLS after another ${second} s`;
}

async function rotateCertificates(release: Release): Promise<string> {
  const { namespace } = release;
  const serial = async (): Promise<bigint> => {
    const pem = (await namespace.secret(`${NAME}-tls`)).get('tls.crt') ?? '';
    return BigInt(`0x${new X509Certificate(pem).serialNumber}`);
  };
  const addresses = async (selector: string, port: number): Promise<string[]> =>
    (await namespace.pods(selector)).map(({ status }) => `${status.podIP}:${port}`);
  const [old, pods] = [await serial(), await podUids(release, MEMBERS)];
  const listeners = [
    ...(await addresses(MEMBERS, 2379)),
    ...(await addresses(MEMBERS, 2380)),
    ...(await addresses(GATEWAYS, 2379)),
  ];
  const time = await seconds(async () => {
    await release.apply({ 'tls.revision': Date.now() % 1e9 });
    const renewed = await serial();
    assert.notEqual(renewed, old, 'the certificate must be renewed');
    await until('all listeners present the new certificate', WAIT_S, async () => {
      const serials = await certificateSerials(namespace, listeners);
      return serials.filter((one) => BigInt(`0x${one}`) === renewed).length === listeners.length;
    });
  });
  assert.deepEqual(await podUids(release, MEMBERS), pods, 'rotation must not restart members');
  // New client and peer connections show that both sides accept the new certificates.
  await release.connect();
  await deletePod(release);
  return `${listeners.length} listeners present the new certificate after ${time} s`;
}
