/** A client that remembers what a cluster has returned, and reports what became of it, in the words of ADR 26. */
import { randomBytes } from 'node:crypto';
import { assertDefined, encodeUtf8, formatSessionUuid } from '@conclave/base';
import {
  AuthService,
  KvService,
  LeaseService,
  type MethodDescriptor,
  type ResponseHeader,
} from '@conclave/wire';
import { RawClient } from '../clients/raw-client.js';
import { until } from '../process.js';
import { ROOT, type RecoverySite } from './recovery-site.js';

const KEY = encodeUtf8('k');
const LEASE = 7n;
/** More than the writes that the members and this client make after a recovery, before the comparison. */
const LOST_WRITES = 20;
const BASIC = `Basic ${btoa(`${ROOT.name}:${ROOT.password}`)}`;

export interface Memory {
  readonly header: ResponseHeader;
  readonly token: string;
  readonly writeId: string;
  readonly v2Index: number;
}

const newWriteId = (): string => formatSessionUuid(Date.now(), randomBytes(10).toString('hex'));
const trend = (before: number, after: number): string =>
  after > before ? 'rises' : after < before ? 'falls' : 'same';
/** Any other error becomes the value of the cell. */
const ifError = (pattern: RegExp, cell: string) => (error: Error) =>
  pattern.test(error.message) ? cell : error.message;

export class RememberingClient {
  readonly #site: RecoverySite;
  #token = '';

  constructor(site: RecoverySite) {
    this.#site = site;
  }

  /** Makes the writes that the older data has. */
  async prepare(): Promise<void> {
    await this.#logIn();
    await this.#v2Put();
    await this.#call(LeaseService.leaseGrant, { ID: LEASE, TTL: 3_600 });
    await this.#put({ 'write-id': newWriteId() });
  }

  /** Makes the writes that the older data lacks. */
  async use(): Promise<Memory> {
    await this.#logIn();
    for (let i = 0; i < LOST_WRITES; i++) await Promise.all([this.#put(), this.#v2Put()]);
    await this.#call(LeaseService.leaseRevoke, { ID: LEASE });
    const [writeId, v2Index] = [newWriteId(), await this.#v2Put()];
    return {
      header: await this.#put({ 'write-id': writeId }),
      token: this.#token,
      writeId,
      v2Index,
    };
  }

  async compare({ header, token, writeId, v2Index }: Memory): Promise<Record<string, string>> {
    await this.#logIn();
    const now = await this.#put();
    const { TTL } = await this.#call(LeaseService.leaseTimeToLive, { ID: LEASE });
    return {
      Revision: trend(header.revision, now.revision),
      Watch: await this.#watch(header.revision + 1),
      Term: trend(header.raftTerm, now.raftTerm),
      'Cluster ID': now.clusterId === header.clusterId ? 'same' : 'new',
      'Revoked lease': TTL > 0 ? 'returns' : 'gone',
      Token: await this.#put({ token }).then(
        () => 'accepted',
        ifError(/revision of auth store is old|invalid auth token/, 'rejected'),
      ),
      Session: await this.#put({ 'write-id': writeId }).then(
        () => 'continues',
        ifError(/expired/, 'ended'),
      ),
      'v2 index': trend(v2Index, await this.#v2Put()),
      'v2 wait': await this.#v2Wait(v2Index + 1),
    };
  }

  async #watch(startRevision: number): Promise<string> {
    const client = new RawClient(this.#site.voter.clientUrl);
    let outcome = '';
    const watch = client.watch(
      {
        response({ compactRevision, events }) {
          if (compactRevision > 0) outcome ||= 'canceled';
          if (events.length > 0) outcome ||= 'continues';
        },
        end: (error) => void (outcome ||= String(error)),
      },
      { token: this.#token },
    );
    watch.create({ key: KEY, startRevision });
    try {
      await until('the watch responds', () => this.#put().then(() => outcome !== ''));
      return outcome;
    } finally {
      watch.close();
      client.close();
    }
  }

  async #v2Wait(index: number): Promise<string> {
    let body = '';
    void this.#v2('GET', `wait=true&waitIndex=${index}`)
      .catch(String)
      .then((text) => (body = text));
    await until('the wait responds', () => this.#v2Put().then(() => body !== ''));
    if (body.includes('"errorCode":401')) return 'canceled';
    return body.includes('"action"') ? 'continues' : body;
  }

  async #v2Put(): Promise<number> {
    return JSON.parse(await this.#v2('PUT', 'value=v')).node.modifiedIndex;
  }

  async #v2(method: string, query: string): Promise<string> {
    const url = `${this.#site.voter.clientUrl}/v2/keys/k?${query}`;
    return (await fetch(url, { method, headers: { authorization: BASIC } })).text();
  }

  async #logIn(): Promise<void> {
    this.#token = (await this.#call(AuthService.authenticate, ROOT, {})).token;
  }

  async #put(metadata: Record<string, string> = {}): Promise<ResponseHeader> {
    const { header } = await this.#call(
      KvService.put,
      { key: KEY },
      { token: this.#token, ...metadata },
    );
    return assertDefined(header, 'a response has a header');
  }

  #call<Request, Response>(
    method: MethodDescriptor<Request, Response>,
    fields: Partial<Request>,
    metadata: Record<string, string> = { token: this.#token },
  ): Promise<Response> {
    const client = new RawClient(this.#site.voter.clientUrl);
    return client.call(method, fields, metadata).finally(() => client.close());
  }
}
