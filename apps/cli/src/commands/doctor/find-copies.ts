/** Finds the copies of a cluster's data: running members, data directories and the continuous backup. */
import { escapeText } from '@conclave/base';
import {
  type MemberFacts,
  MetricsText,
  memberDisplayName,
  parseStatusErrors,
} from '@conclave/diagnostics';
import type { ArchiveSource } from '@conclave/backup/restore';
import {
  type Copy,
  type MemberCopy,
  RECOVERY_PATH,
  type RecoveryStatus,
  type Survey,
  decodeRecoveryStatus,
  selectCluster,
} from '@conclave/recovery';
import type { BoundedConnection } from './deadline.js';
import { httpGet } from './inspect-member.js';
import { NO_COPIES, mergeCopies } from './stored-copies.js';

/** Far more than a cluster has. */
const URLS_MAX = 200;
const REASON_LENGTH_MAX = 2_000;
const CONNECT_ERROR = /^(ECONNREFUSED|E(HOST|NET)UNREACH|ENOTFOUND|EAI_AGAIN)$/;

export interface CopySources {
  readonly connection: BoundedConnection;
  /** Has the TLS settings for peer ports. */
  readonly peerConnection: BoundedConnection;
  readonly peerURLs: readonly string[];
  readonly dataDirs: readonly string[];
  readonly archive: ArchiveSource | null;
  /** Omits the note for a peer URL at which no process listens. */
  readonly expectsStopped?: boolean;
  /** The flags behind `peerConnection`, for messages. The default is those of `doctor`. */
  readonly peerTlsFlags?: string;
}

/** `known` is empty if no endpoint has returned the member list. */
export async function findCopies(
  sources: CopySources,
  known: readonly MemberFacts[],
  directories = NO_COPIES,
  backup = Promise.resolve(NO_COPIES),
): Promise<Survey> {
  const notes: string[] = [];
  const scan = new MemberScan(sources);
  const served = known.find(({ status }) => status !== null)?.status?.header?.clusterId;
  await scan.query([...sources.connection.endpoints, ...known.flatMap(({ url }) => url ?? [])]);
  await scan.query(sources.peerURLs, true);
  const isForked = known.some((one) => parseStatusErrors(one).forkedPeers.length > 0);
  const needsPlan = isForked || !scan.running.some(({ hasLeader }) => hasLeader);
  const isWithheld = (): boolean => needsPlan && scan.running.some(({ dataDir }) => dataDir === '');
  if (isWithheld())
    await scan.query(
      known.flatMap(({ member }) => member.peerURLs),
      true,
    );
  const isIncomplete = isForked || isWithheld() || known.length + scan.running.length === 0;
  if (isIncomplete && sources.peerURLs.length === 0) {
    await scan.query(sources.connection.endpoints.flatMap(defaultPeerUrl), true);
  }
  const given = [...scan.running, ...directories.copies];
  const clusterId =
    served ?? (scan.running.find(({ hasLeader }) => hasLeader) ?? given[0])?.clusterId;
  const isOurs = (copy: Copy): boolean => copy.clusterId === clusterId;
  const listed = known.flatMap(({ member, url }) =>
    url === null ? [{ ...member, id: member.ID }] : [],
  );
  await scan.follow([...listed, ...directories.copies.filter(isOurs).flatMap(membersOf)], isOurs);
  if (known.length > 0 && known.length < 3) await scan.queryUnlisted(known);
  const stored = mergeCopies([directories, await backup]);
  if (isWithheld()) {
    const action =
      sources.peerURLs.length === 0
        ? 'add --peer-urls URLS (with TLS, also --peer-cert and --peer-key)'
        : 'check that --peer-urls lists every running member, and that each one responds';
    notes.push(
      `with authentication, only peer ports report the members' addresses and directories; to include them, ${action}`,
    );
  }
  const { running } = scan;
  const isListed = (copy: Copy): boolean =>
    copy.type === 'directory' &&
    running.some(({ memberId, dataDir }) => memberId === copy.memberId && dataDir === copy.dataDir);
  const uncompared = known.filter(
    ({ url, member }) => url !== null && !running.some(({ memberId }) => memberId === member.ID),
  );
  const waiting = [...scan.joining].map(([name, hasData]) => ({ name, hasData }));
  const survey = {
    copies: [...running, ...stored.copies.filter((copy) => !isListed(copy))],
    uncompared: uncompared.map(memberDisplayName),
    unreadable: [
      ...stored.unreadable,
      ...waiting.filter(({ hasData }) => hasData).map(({ name }) => name),
    ],
    waiting,
    restoring: [...scan.restoring],
    notes: [
      ...stored.notes,
      ...notes,
      ...scan.waiting,
      ...sources.peerURLs.flatMap((url) => scan.silence(url)),
    ],
  };
  return selectCluster(survey, clusterId);
}

/** Returns the client URLs of the voters, for a command that a learner has rejected. */
export async function findVoters(sources: CopySources): Promise<string[]> {
  const { connection } = sources;
  const pages = await Promise.all(
    connection.endpoints.map((url) => httpGet(`${url}/metrics`, connection)),
  );
  const given = connection.endpoints.filter(
    (_, i) => new MetricsText(pages[i]?.body ?? '').value('etcd_server_is_learner') === 0,
  );
  if (given.length > 0) return given;
  const { copies } = await findCopies(sources, []);
  const led = copies.filter((copy) => copy.type === 'running' && copy.hasLeader);
  const voters = led.flatMap(membersOf).filter(({ isLearner }) => !isLearner);
  return [...new Set(voters.flatMap(({ clientURLs }) => clientURLs))];
}

/** A member that has restarted without a quorum listens only on its peer port. */
export function defaultPeerUrl(endpoint: string): string[] {
  return endpoint.endsWith(':2379') ? [endpoint.replace(/2379$/, '2380')] : [];
}

/** A member may have restarted with or without TLS since it registered its URL. No secret is sent. */
function withBothSchemes(url: string): string[] {
  return ['http:', 'https:'].map((scheme) => url.replace(/^https?:/, scheme));
}

/**
 * Describes a 403 from a peer URL. A member returns that status for `RECOVERY_PATH`
 * only if its TLS listener rejects the client's certificate.
 */
export function rejectionNote(
  url: string,
  reason: string,
  flags = '--peer-cert and --peer-key',
): string {
  const action = url.startsWith('https:') ? `; pass a member's certificate with ${flags}` : '';
  return `${url} rejected the request: ${escapeText(reason)}${action}`;
}

function membersOf(copy: Copy): MemberCopy['members'] {
  return copy.type === 'archive' ? [] : copy.members;
}

class MemberScan {
  readonly running: MemberCopy[] = [];
  readonly waiting = new Set<string>();
  /** Whether each process that waits to join has data. */
  readonly joining = new Map<string, boolean>();
  readonly restoring = new Set<string>();
  readonly #rejections = new Map<string, string>();
  /** The error codes of the URLs to which no TCP connection could be opened. */
  readonly #connectErrors = new Map<string, string>();
  readonly #sources: CopySources;
  readonly #statuses = new Map<string, RecoveryStatus | null>();

  constructor(sources: CopySources) {
    this.#sources = sources;
  }

  async query(urls: readonly string[], isPeer = false): Promise<void> {
    const connection = isPeer ? this.#sources.peerConnection : this.#sources.connection;
    const fresh = [...new Set(urls)]
      .filter((url) => /^https?:/.test(url) && URL.canParse(url) && !this.#statuses.has(url))
      .slice(0, URLS_MAX - this.#statuses.size);
    const pages = await Promise.all(
      fresh.map((url) =>
        httpGet(url.replace(/\/$/, '') + RECOVERY_PATH, connection, ({ code = '' }) => {
          if (CONNECT_ERROR.test(code)) this.#connectErrors.set(url, code);
        }),
      ),
    );
    for (const [i, url] of fresh.entries()) {
      const status = decodeRecoveryStatus(pages[i]?.body ?? '');
      this.#statuses.set(url, status);
      if (status !== null) this.#add(status);
      else if (pages[i]?.status === 403) this.#rejections.set(url, pages[i].body);
    }
  }

  /** Queries the members that have not responded yet, and those that they list. */
  async follow(
    listed: readonly Pick<MemberCopy['members'][number], 'id' | 'clientURLs' | 'peerURLs'>[],
    isOurs: (copy: Copy) => boolean,
  ): Promise<void> {
    for (let before = -1; before < this.#statuses.size;) {
      before = this.#statuses.size;
      const found = this.running.filter(isOurs);
      const missing = [...listed, ...found.flatMap(membersOf)].filter(
        ({ id }) => !found.some(({ memberId }) => memberId === id),
      );
      await Promise.all([
        this.query(missing.flatMap(({ clientURLs }) => clientURLs)),
        this.query(
          missing.flatMap(({ peerURLs }) => peerURLs.flatMap(withBothSchemes)),
          true,
        ),
      ]);
    }
  }

  /** After `recover continue`, the other configured hosts may be waiting to be added. */
  async queryUnlisted(known: readonly MemberFacts[]): Promise<void> {
    const withheld = this.running.some(({ dataDir }) => dataDir === '') ? known : [];
    await this.query(
      withheld.flatMap(({ member }) => member.peerURLs),
      true,
    );
    await this.query(
      this.running.flatMap(({ unlistedURLs = [] }) => unlistedURLs),
      true,
    );
  }

  /** Returns a note if `url` has not responded. */
  silence(url: string): string[] {
    if (this.#statuses.get(url)) return [];
    const reason = this.#rejections.get(url)?.trim().slice(0, REASON_LENGTH_MAX);
    if (reason !== undefined) return [rejectionNote(url, reason, this.#sources.peerTlsFlags)];
    const action = 'check the URL, and that the member is running';
    const code = this.#connectErrors.get(url);
    if (code !== undefined && this.#sources.expectsStopped) return [];
    if (code !== undefined) return [`cannot connect to ${url} (${code}); ${action}`];
    const flags = this.#sources.peerTlsFlags ?? '--peer-cacert, --peer-cert and --peer-key';
    return [`${url} did not respond; ${action}. If it uses TLS, check ${flags}`];
  }

  #add(status: RecoveryStatus): void {
    const label = escapeText(status.name);
    const reason =
      status.reason && `reason: ${escapeText(status.reason.slice(0, REASON_LENGTH_MAX))}`;
    if (status.type === 'waiting') {
      const data = status.hasData
        ? 'data; keep that data, and compare it with --data-dir'
        : 'no data';
      this.waiting.add(
        `${label} is waiting to join, and has ${data}; ${reason ?? 'its log gives the reason'}`,
      );
      if (status.isRestoring) this.restoring.add(label);
      this.joining.set(label, status.hasData || this.joining.get(label) === true);
      return;
    }
    if (reason) this.waiting.add(`${label} has not started yet; ${reason}`);
    // A member can respond on two ports, and its peer port withholds nothing.
    const at = this.running.findIndex(
      ({ clusterId, memberId, epochs }) =>
        clusterId === status.clusterId &&
        memberId === status.memberId &&
        epochs[0]?.id === status.epochs[0]?.id,
    );
    if (at < 0) this.running.push({ ...status, type: 'running', label });
    else if (status.dataDir !== '') this.running[at] = { ...status, type: 'running', label };
  }
}
