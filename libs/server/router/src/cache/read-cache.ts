/**
 * Gets of single keys that the members need not answer again. What they were answered before is kept, and for
 * all gets that wait together the leader is asked one short question: which keys have changed since?
 *
 *    get -> kept? -> waits -> Since(V): N, and what changed in (V, N] -> still kept? -> answer at N
 *           else a member is asked, and its answer is kept                else a member is asked
 *
 * Each answer is kept with the revision M that it was read at. Invariants, over the life of what is kept:
 * - No kept key has changed in (M, V]. `V` only grows. An answer with M < V comes too late and is not kept.
 * - The key of an answer with M <= N that is still kept once all of (V, N] is forgotten has not changed in
 *   (M, N]: it holds at N. One with M > N may be newer than N, and is not used for it. So answers may
 *   overtake questions, and questions one another, whichever members they come from.
 * - A get waits only for a question that had not left this process when the get came: N is no older than
 *   the get, as with any linearizable read.
 *
 * Revisions say nothing of another store. That comes with other processes, so with another link to the leader
 * everything is forgotten, as where the leader does not know all that changed; and of gets that began before
 * that no answer is kept. A running process that takes in a copy of another store says so (`is_open`).
 */
import {
  EMPTY_METADATA,
  KeptAnswers,
  LongMessage,
  type Revision,
  Status,
  type StatusCode,
  type UnaryClientCall,
} from '@conclave/base';
import { ChangesService, ChangesSinceRequest, allocate } from '@conclave/wire';
import { headerRevision } from '../protobuf/response-revision.js';
import type { LinkEntry, MemberTable } from '../members/member-table.js';
import type { RouterOptions, RouterPorts } from '../options.js';
import type { ReadTurns } from '../members/read-balancer.js';
import { Scanner } from '../protobuf/scanner.js';
import type { Seen } from '../members/revision-floor.js';

/** One that waits to hear whether what is kept for it still holds. */
export interface KeptGet {
  readonly isFinished: boolean;
  kept(answer: Uint8Array): void;
  /** It is to be asked of a member. */
  notKept(): void;
}

/** With an answer stands its revision, as a number of eight bytes. */
const REVISION_BYTES = 8;
const ANSWER_BYTES_MAX = 4_096;
/** How far questions may cost more than they spare before they rest. */
const CREDIT_FIRST = 64;
/** What they have spared counts up to here: a crowd may want the one key that has changed. */
const CREDIT_MAX = 16_384;
const REST_MS = 1_000;
/** So many gets in one turn, and the first of the next waits like the others. */
const MANY = 4;
const NOTHING_KEPT = -1;

class Question implements UnaryClientCall {
  readonly method = ChangesService.since.path;
  readonly metadata = EMPTY_METADATA;
  readonly writeSequence = null;
  readonly timeoutMs = null;
  readonly request: Uint8Array;
  callId = 0;
  isSent = false;
  readonly gets: KeptGet[] = [];
  readonly keys: Uint8Array[] = [];
  /** What clients had seen when the last of them came. */
  seen = 0;
  readonly entry: LinkEntry;
  readonly life: number;
  readonly askedMs: number;
  readonly #owner: KeptGets;

  constructor(owner: KeptGets, entry: LinkEntry, life: number, since: Revision, nowMs: number) {
    this.#owner = owner;
    this.entry = entry;
    this.life = life;
    this.askedMs = nowMs;
    this.request = ChangesSinceRequest.encode({ revision: since });
  }

  onResponse(message: Uint8Array | LongMessage): void {
    this.#owner.told(this, message instanceof LongMessage ? message.join() : message);
  }

  onError(code: StatusCode): void {
    this.#owner.refused(this, code);
  }
}

export class KeptGets {
  readonly #options: RouterOptions;
  readonly #table: MemberTable;
  readonly #seen: Seen;
  readonly #reads: ReadTurns;
  readonly #ports: Pick<RouterPorts, 'clock' | 'probe'>;
  readonly #answers: KeptAnswers;
  /** One answer with its revision before it, to be copied. */
  readonly #place = new Uint8Array(REVISION_BYTES + ANSWER_BYTES_MAX);
  readonly #placeRevision = new Float64Array(this.#place.buffer, 0, 1);
  /** Grows each time when all is forgotten. */
  #life = 0;
  /** The link to the leader in this life. */
  #leader: LinkEntry | null = null;
  /** `V` above; there is none before the first answer. */
  #validAt: Revision = NOTHING_KEPT;
  readonly #questions = new Set<Question>();
  #newest: Question | null = null;
  /** Members of a release that knows no such question. */
  readonly #unable = new WeakSet<LinkEntry>();
  /** Gets that the last answered question was asked for: the next turn will hardly bring fewer. */
  #gathered = 0;
  #credit = CREDIT_FIRST;
  #restsUntilMs = 0;
  #isResting = false;

  constructor(
    options: RouterOptions,
    parts: { readonly table: MemberTable; readonly seen: Seen; readonly reads: ReadTurns },
    ports: Pick<RouterPorts, 'clock' | 'probe'>,
  ) {
    this.#options = options;
    this.#table = parts.table;
    this.#seen = parts.seen;
    this.#reads = parts.reads;
    this.#ports = ports;
    this.#answers = new KeptAnswers(options.keptBytesMax);
  }

  /** To be named by `keep` for a get that is asked of a member now; negative: its answer is not wanted. */
  get life(): number {
    return this.#isResting ? NOTHING_KEPT : this.#life;
  }

  /** True: `get` waits, and is told. False: it is to be asked of a member. */
  wait(get: KeptGet, key: Uint8Array): boolean {
    const isAlone = this.#reads.turnSize < this.#options.readsBeforeKept;
    if (this.#isResting || (isAlone && this.#gathered < MANY)) return false;
    if (this.#validAt === NOTHING_KEPT || this.#answers.find(key) === null) return false;
    const question = this.#open();
    if (question === null) return false;
    question.gets.push(get);
    question.keys.push(key);
    question.seen = this.#seen.revision;
    return true;
  }

  /** A member has answered `answer` to a get that began in `life`. */
  keep(key: Uint8Array, answer: Uint8Array, life: number): void {
    if (life < 0 || life !== this.life || this.#answers.find(key) !== null) return;
    const header = new Scanner(answer);
    if (!header.next() || header.field !== 1) return;
    const revision = headerRevision(answer, header.lo, header.hi);
    const bytes = answer.length - header.hi;
    if (revision === 0 || revision < this.#validAt || bytes > ANSWER_BYTES_MAX) return;
    if (this.#validAt === NOTHING_KEPT) this.#validAt = revision;
    this.#placeRevision[0] = revision;
    this.#place.set(answer.subarray(header.hi), REVISION_BYTES);
    this.#answers.keep(key, this.#place.subarray(0, REVISION_BYTES + bytes));
  }

  /** Whoever waits for a member that is silent does so no longer. */
  tick(nowMs: number): void {
    if (this.#isResting && nowMs >= this.#restsUntilMs) this.#isResting = false;
    for (const question of this.#questions) {
      const { entry, askedMs } = question;
      const isLate = nowMs - askedMs > this.#options.leaderlessMs;
      if (!isLate && this.#table.isGood(entry, nowMs)) continue;
      entry.channel.cancelUnary?.(question);
      this.#rest();
      this.#leave(question);
    }
  }

  refused(question: Question, code: StatusCode): void {
    if (code === Status.UNIMPLEMENTED) this.#unable.add(question.entry);
    this.#leave(question);
  }

  told(question: Question, message: Uint8Array): void {
    const told = readTold(message);
    if (told === null || question.life !== this.#life) return this.#leave(question);
    const { revision } = told;
    if (revision < question.seen) {
      this.#seen.doubt();
      this.#forgetAll();
      return this.#leave(question);
    }
    this.#seen.saw(question.entry, revision);
    if (!told.isOpen) this.#rest();
    else if (!told.isComplete) this.#forgetAll();
    else return this.#answer(question, message, told);
    this.#leave(question);
  }

  #answer(question: Question, message: Uint8Array, told: Told): void {
    const { revision } = told;
    for (let at = told.keysLo; at + 3 < told.keysHi; at += 4) {
      const [a, b, c, d] = [message[at], message[at + 1], message[at + 2], message[at + 3]];
      this.#answers.forget(
        (a as number) | ((b as number) << 8) | ((c as number) << 16) | ((d as number) << 24),
      );
    }
    if (revision > this.#validAt) this.#validAt = revision;
    this.#end(question);
    const { gets, keys } = question;
    this.#gathered = gets.length;
    let kept = 0;
    for (let i = 0; i < gets.length; i++) {
      const get = gets[i] as KeptGet;
      if (get.isFinished) continue;
      const body = this.#holdingAt(revision, keys[i] as Uint8Array);
      if (body === null) {
        get.notKept();
        continue;
      }
      const answer = allocate(told.headerHi + body.length - REVISION_BYTES);
      // The answer behind its revision; the header takes the place before it.
      for (let k = 0; k < told.headerHi; k++) answer[k] = message[k] as number;
      answer.set(body.subarray(REVISION_BYTES), told.headerHi);
      get.kept(answer);
      kept++;
    }
    this.#ports.probe.count('conclave_router_gets_kept_total', kept);
    // The question itself costs about as much as a get.
    this.#credit = Math.min(CREDIT_MAX, this.#credit + 2 * kept - gets.length - 1);
    if (this.#credit < 0) this.#rest();
  }

  #holdingAt(revision: Revision, key: Uint8Array): Uint8Array | null {
    const found = this.#answers.find(key);
    if (found === null) return null;
    for (let i = 0; i < REVISION_BYTES; i++) this.#place[i] = found[i] as number;
    return (this.#placeRevision[0] as number) <= revision ? found : null;
  }

  /** The question that a get which comes now may wait for; null: nobody can be asked. */
  #open(): Question | null {
    const newest = this.#newest;
    if (newest !== null && !newest.isSent && newest.life === this.#life) return newest;
    const nowMs = this.#ports.clock.monotonicMs();
    const leader = this.#table.leader(nowMs);
    if (leader === null) return null;
    if (leader !== this.#leader) {
      this.#leader = leader;
      this.#forgetAll();
      return null;
    }
    const question = new Question(this, leader, this.#life, this.#validAt, nowMs);
    if (this.#unable.has(leader) || leader.channel.sendUnary?.(question) !== true) {
      this.#rest();
      return null;
    }
    this.#questions.add(question);
    this.#newest = question;
    return question;
  }

  #end(question: Question): void {
    this.#questions.delete(question);
    if (this.#newest === question) this.#newest = null;
  }

  /** All that wait for it are asked of members. */
  #leave(question: Question): void {
    this.#end(question);
    for (const get of question.gets) if (!get.isFinished) get.notKept();
  }

  /** It does not help at present: gets go as if there were nothing here. */
  #rest(): void {
    this.#isResting = true;
    this.#restsUntilMs = this.#ports.clock.monotonicMs() + REST_MS;
    this.#credit = CREDIT_FIRST;
    this.#forgetAll();
  }

  #forgetAll(): void {
    this.#life++;
    if (this.#validAt !== NOTHING_KEPT) this.#answers.clear();
    this.#validAt = NOTHING_KEPT;
  }
}

/** What a member says has changed. */
interface Told {
  readonly revision: Revision;
  /** Behind the header, which is the beginning of every answer as of this moment. */
  readonly headerHi: number;
  readonly isOpen: boolean;
  readonly isComplete: boolean;
  readonly keysLo: number;
  readonly keysHi: number;
}

function readTold(message: Uint8Array): Told | null {
  const header = new Scanner(message);
  if (!header.next() || header.field !== 1) return null;
  const headerHi = header.hi;
  const revision = headerRevision(message, header.lo, headerHi);
  const scan = new Scanner(message, headerHi);
  let [isOpen, isComplete, keysLo, keysHi] = [false, false, 0, 0];
  while (scan.next()) {
    if (scan.field === 2) isOpen = scan.value !== 0;
    else if (scan.field === 3) isComplete = scan.value !== 0;
    else if (scan.field === 4) [keysLo, keysHi] = [scan.lo, scan.hi];
  }
  if (scan.bad || revision === 0) return null;
  return { revision, headerHi, isOpen, isComplete, keysLo, keysHi };
}
