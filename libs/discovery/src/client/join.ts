/**
 * The bootstrap protocol that v2 and v3 discovery share, with etcd's error texts.
 *
 *     read the token -> register -> read, wait for a change, read, ... -> initial cluster
 *
 * The token is read again after each wait, so nothing depends on the order or number of events.
 * Network errors are retried indefinitely, after 2, 4, ... 256 s. Registry errors end the join.
 */
import { ConclaveError, type Probe, backoffMs } from '@conclave/base';
import type { OwnRegistration } from '@conclave/member';
import { parseRegistration } from '../names.js';
import { type Publication, parsePublishedCluster } from '../published-cluster.js';

export type DiscoveryCode =
  | 'full'
  | 'duplicate-id'
  | 'duplicate-name'
  | 'size-not-found'
  | 'bad-size'
  | 'bad-endpoint'
  | 'invalid-url'
  | 'refused';

const TEXTS: Readonly<Record<DiscoveryCode, string>> = {
  full: 'discovery: cluster is full',
  'duplicate-id': 'discovery: found duplicate id',
  'duplicate-name': 'discovery: found duplicate name',
  'size-not-found': 'discovery: size key not found',
  'bad-size': 'discovery: size key is bad',
  'bad-endpoint': 'discovery: bad discovery endpoint',
  'invalid-url': 'discovery: invalid peer URL',
  refused: 'discovery: registration rejected',
};

/** A permanent error, which ends the join. */
export class DiscoveryError extends ConclaveError<DiscoveryCode> {
  constructor(code: DiscoveryCode, detail = '') {
    super(code, detail === '' ? TEXTS[code] : `${TEXTS[code]}: ${detail}`);
  }
}

/** The registry is temporarily unreachable. */
export class DiscoveryUnavailable extends Error {
  override readonly name = 'DiscoveryUnavailable';
}

export interface Registration {
  readonly id: string;
  readonly value: string;
}

/** The state of a token at one index. */
export interface TokenState {
  readonly size: number;
  /** In registration order. */
  readonly members: readonly Registration[];
  /** Null until a leader publishes. It is read before `members`, so it is never more recent. */
  readonly publication: Publication | null;
  /** The state includes all changes up to this index. */
  readonly index: number;
}

/** A client for one token. Methods reject with `DiscoveryUnavailable` or `DiscoveryError`. */
export interface TokenClient {
  read(): Promise<TokenState>;
  /** Present if it takes fewer requests than `read`. */
  readPublication?(): Promise<TokenState['publication']>;
  register(id: string, value: string): Promise<'registered' | 'exists'>;
  /**
   * Replaces the publication, and renews the token if it expires. Resolves to false unless the
   * publication still has `modifiedIndex`, which is 0 if there was none.
   */
  publish(value: string, modifiedIndex: number): Promise<boolean>;
  /** Resolves after a change later than `index`. It may also resolve without one. */
  waitAfter(index: number): Promise<void>;
  close(): void;
}

export interface JoinPorts {
  readonly probe: Probe;
  readonly sleep: (ms: number) => Promise<void>;
  /** Called after each read of the token. */
  readonly observed?: (state: TokenState) => void;
}

export interface JoiningMember {
  /** The member ID in hex, without padding. */
  readonly id: string;
  /** `name=url[,name=url]`. */
  readonly value: string;
  readonly registration?: OwnRegistration | undefined;
}

/** Long enough for a running cluster to publish to a token that was recreated. */
const PUBLICATION_WAIT_MS = 3_000;

/** Returns a log field for the failures that a mistake in the configuration usually causes. */
export function adviceFor(error: Error): { advice?: string } {
  if (error instanceof DiscoveryError && error.code === 'size-not-found')
    return { advice: "the service does not have this token; compare it with the members' token" };
  if (!error.message.includes('unknown authority')) return {};
  return {
    advice:
      'set NODE_EXTRA_CA_CERTS to the CA of the service, or --discovery-cacert for v3 discovery',
  };
}

/** Repeats `attempt` while the registry is unreachable. */
async function retry<T>(ports: JoinPorts, what: string, attempt: () => Promise<T>): Promise<T> {
  for (let retries = 0; ; retries++) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof DiscoveryUnavailable)) throw error;
      const ms = backoffMs(retries, 2_000, 256_000);
      ports.probe.log('warn', 'discovery service is unreachable; retrying', {
        what,
        error: error.message,
        ...adviceFor(error),
        'retry-in': `${ms / 1_000}s`,
      });
      await ports.sleep(ms);
    }
  }
}

/**
 * Registers, waits until the cluster is complete, and returns the registrations of its members.
 */
export async function joinCluster(
  client: TokenClient,
  own: JoiningMember,
  ports: JoinPorts,
): Promise<readonly Registration[]> {
  const read = async (): Promise<TokenState> => {
    const state = await retry(ports, 'read the token', () => client.read());
    ports.observed?.(state);
    return state;
  };
  const first = await read();
  const self = withRegisteredId(own, first);
  rejectIfFull(first, self);
  if (first.publication !== null && !isAwaited(first, self)) rejectAsBootstrapped(first, self);
  await register(client, self, ports);
  self.registration?.record();
  let logged = -1;
  let hasWaited = false;
  for (;;) {
    const state = await read();
    rejectIfFull(state, self);
    const { size, members, index, publication } = state;
    // The token was recreated for a cluster that already exists.
    if (publication !== null && (members.length < size || !isAwaited(state, self))) {
      rejectAsBootstrapped(state, self);
    }
    const found = Math.min(size, members.length);
    if (found !== logged) {
      const fields = { 'found-peers': found, needed: size - found };
      ports.probe.log('info', 'discovery: peers found', fields);
      logged = found;
    }
    if (members.length < size) {
      await retry(ports, 'wait for more members', () => client.waitAfter(index));
      continue;
    }
    const [conflict] = findConflicts(state);
    if (conflict !== undefined) throw conflict.error;
    if (publication !== null || hasWaited) return members.slice(0, size);
    await ports.sleep(PUBLICATION_WAIT_MS);
    hasWaited = true;
  }
}

/**
 * For `--auto-join`, which decides by itself whether to bootstrap. Registers if the token still
 * needs members, and returns its state. It neither waits nor retries.
 */
export async function registerIfNeeded(
  client: TokenClient,
  own: JoiningMember,
): Promise<TokenState> {
  const state = await client.read();
  const self = withRegisteredId(own, state);
  const isRegistered = state.members.some(({ id }) => id === self.id);
  if (state.publication !== null || isRegistered || state.members.length >= state.size)
    return state;
  await client.register(self.id, self.value);
  return client.read();
}

/** The member may have registered with another spelling of the URL, and so under another ID. */
function withRegisteredId(self: JoiningMember, { members }: TokenState): JoiningMember {
  const urlsOf = (value: string): string | undefined => parseRegistration(value)?.peerURLs.join();
  const earlier = members.find(({ value }) => urlsOf(value) === urlsOf(self.value));
  return { ...self, id: earlier?.id ?? self.id };
}

/** As in etcd, this member must be among the first `size`, or the cluster must be incomplete. */
function rejectIfFull({ size, members }: TokenState, self: JoiningMember): void {
  const isIn = members.slice(0, size).some((m) => m.id === self.id);
  if (!isIn && members.length >= size) throw new DiscoveryError('full');
}

/** Reports whether the published cluster lists this member as one that has never started. */
function isAwaited({ publication }: TokenState, self: JoiningMember): boolean {
  const listed = parsePublishedCluster(publication)?.members.find(({ id }) => id === self.id);
  return listed?.clientURLs.length === 0;
}

function rejectAsBootstrapped({ members, publication }: TokenState, self: JoiningMember): never {
  const known = [...members, ...(parsePublishedCluster(publication)?.members ?? [])];
  throw new DiscoveryError(known.some(({ id }) => id === self.id) ? 'duplicate-id' : 'full');
}

/**
 * An identical existing registration is accepted if a retry may have created it, or after a restart
 * before the cluster has formed. Otherwise the cluster may already have been bootstrapped, and a member
 * that has lost its data must not bootstrap it again.
 */
async function register(client: TokenClient, self: JoiningMember, ports: JoinPorts): Promise<void> {
  let attempts = 0;
  const outcome = await retry(ports, 'register', () => {
    attempts++;
    return client.register(self.id, self.value);
  });
  if (outcome === 'registered') return;
  const { size, members } = await retry(ports, 'read the token', () => client.read());
  const existing = members.find((m) => m.id === self.id);
  const isUnused = attempts > 1 || members.length < size || self.registration?.isRecorded === true;
  if (existing?.value !== self.value || !isUnused) throw new DiscoveryError('duplicate-id');
}

/** Registrations from which no cluster can form until one of them is deleted. */
export interface RegistrationConflict {
  readonly error: DiscoveryError;
  readonly among: readonly Registration[];
}

/** Finds invalid registrations and duplicate names among the first `size`. */
export function findConflicts({ size, members }: TokenState): RegistrationConflict[] {
  const initial = members.slice(0, size);
  const names = initial.map(({ value }) => parseRegistration(value)?.name);
  return initial.flatMap((one, i) => {
    const name = names[i];
    if (name === undefined) {
      return { error: new DiscoveryError('invalid-url', JSON.stringify(one.value)), among: [one] };
    }
    if (names.indexOf(name) === i) return [];
    const among = initial.filter((_, j) => names[j] === name);
    return { error: new DiscoveryError('duplicate-name', name), among };
  });
}
