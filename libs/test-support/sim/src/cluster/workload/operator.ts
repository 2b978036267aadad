/**
 * A client that administers the cluster through the public API. It transfers leadership, adds and
 * starts learners and voters, promotes and removes members, and replaces a member that lost its
 * machine or data with one that has a new ID.
 */
import {
  HashKVRequest,
  MemberAddRequest,
  MemberListRequest,
  MemberListResponse,
  MemberPromoteRequest,
  MemberRemoveRequest,
  MemberUpdateRequest,
  type Member,
  MoveLeaderRequest,
  StatusRequest,
  StatusResponse,
} from '@conclave/wire';
import type { SimClient } from './client.js';
import { Method } from './requests.js';
import { nextURL, peerURL } from '../processes/member-settings.js';

export interface OperatorSettings {
  readonly changesMembers: boolean;
  readonly movesLeader: boolean;
  readonly movesMembers: boolean;
  readonly membersMin: number;
  readonly membersMax: number;
  readonly paceMs: number;
}

export interface OperatorContext {
  /** Starts the process of a member that was added. */
  launch(id: bigint): void;
  /** Whether the member has permanently lost its machine or its data. */
  isPermanentlyLost(id: bigint): boolean;
  /** Restarts the member at the URLs in the member list, if it runs elsewhere. */
  relocate(id: bigint, peerURLs: readonly string[]): void;
}

export class Operator {
  readonly #client: SimClient;
  readonly #settings: OperatorSettings;
  readonly #context: OperatorContext;
  #nextId: bigint;
  /** Requested removals that may still take effect. */
  #openRemovals = 0;
  /** The learners of requested promotions that may still take effect. */
  readonly #openPromotions: bigint[] = [];

  constructor(
    client: SimClient,
    shape: OperatorSettings,
    context: OperatorContext,
    nextId: bigint,
  ) {
    this.#client = client;
    this.#settings = shape;
    this.#context = context;
    this.#nextId = nextId;
    this.#again();
  }

  /**
   * Whether no removal is pending. A pending removal could cost the quorum if another member is
   * lost.
   */
  get isSettled(): boolean {
    return this.#openRemovals === 0;
  }

  /** Whether the learner may become a voter even if it is lost now. */
  mayPromote(id: bigint): boolean {
    return this.#openPromotions.includes(id);
  }

  #again(): void {
    const { host, random, context } = this.#client;
    host.after(this.#settings.paceMs / 2 + random.below(this.#settings.paceMs), () => {
      this.#client.connect(() => {
        if (!context.isEnding) this.#listMembers();
      });
    });
  }

  #listMembers(): void {
    const body = MemberListRequest.encode({ linearizable: true });
    this.#client.unary('member list', Method.MEMBER_LIST, body, 5_000, (outcome) => {
      if (outcome.type !== 'ok') {
        // The endpoint may be a learner or partitioned, so try another one.
        this.#client.disconnect();
        return this.#again();
      }
      this.#decide(MemberListResponse.decode(outcome.response).members);
    });
  }

  #decide(members: readonly Member[]): void {
    const { random } = this.#client;
    const learner = members.find((m) => m.isLearner);
    const voters = members.filter((m) => !m.isLearner);
    if (random.chance(0.7)) for (const m of members) this.#context.relocate(m.ID, m.peerURLs);
    if (this.#settings.movesLeader && random.chance(0.4)) return this.#moveLeader(voters);
    if (random.chance(0.1)) return this.#hash();
    if (this.#settings.movesMembers && random.chance(0.15))
      return this.#update(random.pick(members));
    if (!this.#settings.changesMembers) return this.#again();
    const gone = members.filter((m) => this.#context.isPermanentlyLost(m.ID));
    if (gone.length > 0) return this.#replace(random.pick(gone), voters);
    if (learner !== undefined) {
      this.#context.launch(learner.ID);
      return random.chance(0.9) ? this.#promote(learner.ID) : this.#remove(learner.ID);
    }
    for (const { ID } of voters) this.#context.launch(ID);
    if (random.chance(0.05)) return this.#update(random.pick(members));
    if (voters.length >= this.#settings.membersMax) return this.#remove(random.pick(voters).ID);
    if (voters.length > this.#settings.membersMin && random.chance(0.4)) {
      return this.#remove(random.pick(voters).ID);
    }
    this.#add();
  }

  /**
   * Either removes the lost member or first adds a new one. No other member is removed meanwhile.
   */
  #replace(lost: Member, voters: readonly Member[]): void {
    const isSpare = voters.length > this.#settings.membersMax;
    if (!isSpare && this.#client.random.chance(0.3)) return this.#add();
    this.#remove(lost.ID, 'replace');
  }

  /** Updates a member's peer URL. An unchanged URL still exercises the path through the log. */
  #update({ ID, peerURLs: [url = ''] }: Member): void {
    const isMoved = this.#settings.movesMembers && this.#client.random.chance(0.8);
    const peerURLs = [isMoved ? nextURL(url) : url];
    const body = MemberUpdateRequest.encode({ ID, peerURLs });
    this.#client.unary('update', Method.MEMBER_UPDATE, body, 8_000, () => this.#again());
  }

  #hash(): void {
    const body = HashKVRequest.encode({ revision: 0 });
    this.#client.unary('hash', Method.HASH_KV, body, 5_000, () => this.#again());
  }

  #moveLeader(voters: readonly Member[]): void {
    const { random } = this.#client;
    const request = StatusRequest.encode(StatusRequest.create());
    this.#client.unary('status', Method.STATUS, request, 2_000, (outcome) => {
      if (outcome.type !== 'ok') return this.#again();
      const { leader } = StatusResponse.decode(outcome.response);
      const others = voters.filter((m) => m.ID !== leader);
      if (others.length === 0) return this.#again();
      const body = MoveLeaderRequest.encode({ targetID: random.pick(others).ID });
      this.#client.unary('move leader', Method.MOVE_LEADER, body, 5_000, () => this.#again());
    });
  }

  #add(): void {
    const id = this.#nextId++;
    const request = { peerURLs: [peerURL(id)], isLearner: this.#client.random.chance(0.85) };
    const label = request.isLearner ? 'add learner' : 'add voter';
    const body = MemberAddRequest.encode(request);
    this.#client.unary(label, Method.MEMBER_ADD, body, 8_000, (outcome) => {
      if (outcome.type === 'ok') this.#context.launch(id);
      this.#again();
    });
  }

  #promote(ID: bigint): void {
    const body = MemberPromoteRequest.encode({ ID });
    this.#openPromotions.push(ID);
    this.#client.unary('promote', Method.MEMBER_PROMOTE, body, 8_000, (outcome) => {
      // Only one request is in flight at a time.
      if (outcome.type !== 'unknown') this.#openPromotions.pop();
      this.#again();
    });
  }

  #remove(ID: bigint, label = 'remove'): void {
    const body = MemberRemoveRequest.encode({ ID });
    this.#openRemovals++;
    this.#client.unary(label, Method.MEMBER_REMOVE, body, 8_000, (outcome) => {
      if (outcome.type !== 'unknown' || isRefusal(outcome.message)) this.#openRemovals--;
      this.#again();
    });
  }
}

/** Whether the error is returned before anything is proposed. */
function isRefusal(message: string): boolean {
  return message.includes('unhealthy cluster') || message.includes('not enough started members');
}
