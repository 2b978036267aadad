/** Complete migrations between two clusters in this process. */
import { createHash, randomBytes } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { Status, encodeUtf8 } from '@conclave/base';
import { ClientError } from '@conclave/sdk';
import {
  CertificatesService,
  KvService,
  type MethodDescriptor,
  PutRequest,
  type RevokeCertificatesRequest,
  WatchCreateRequest,
  WatchService,
} from '@conclave/wire';
import { ApiCluster, startCall } from '../../../../../core/server/api/src/testing/api-cluster.js';
import { NO_PROGRESS } from '../../progress-reporter.js';
import { IMPORT_SERVICE } from '../../rpc/index.js';
import { type ClusterConnection, RemoteCluster } from '../remote-cluster.js';
import { migrate } from './migration.js';

const BACKUP_PORTS = {
  sha256: () => createHash('sha256'),
  newBackupId: () => randomBytes(8).toString('hex'),
};

class Side extends ApiCluster {
  readonly #events = new EventEmitter();

  constructor() {
    super({
      members: 1,
      attach(member) {
        Object.assign(member.ports, BACKUP_PORTS);
        member.attach(IMPORT_SERVICE);
      },
    });
    this.advance(6_000);
  }

  get revocations() {
    return this.currentLeader.running.machine.revocations;
  }

  revoke(fields: Partial<RevokeCertificatesRequest>): void {
    const nowMs = Math.floor(this.currentLeader.running.clock.wallMs());
    this.ok(CertificatesService.revoke, { ...fields, nowMs });
  }

  /** Writes two keys in one revision. */
  write(bytes: number): void {
    const success = ['a', 'b'].map((key) => {
      const requestPut = PutRequest.create({ key: encodeUtf8(key), value: new Uint8Array(bytes) });
      return { request: { $case: 'requestPut', requestPut } as const };
    });
    this.ok(KvService.txn, { success });
    this.#events.emit('write');
  }

  remote(name: string): RemoteCluster {
    const connection = {
      urls: [name],
      request: async (method, request) => this.#call(method, request)[0],
      requestStream: (method, request) => this.#stream(method, request),
      client: async () => ({ requestWatch: this.#watch.bind(this) }) as never,
    } as Partial<ClusterConnection>;
    return new RemoteCluster(name, connection as ClusterConnection, () => undefined);
  }

  #call<Q, R>(method: MethodDescriptor<Q, R>, request: Partial<Q>): R[] {
    const call = startCall(this.clientPort(this.currentLeader), method, request);
    const message = this.outcome(call);
    if (call.ended?.code === Status.OK) return call.responses;
    throw new ClientError('unknown', message, { status: call.ended?.code ?? Status.UNKNOWN });
  }

  async *#stream<Q, R>(method: MethodDescriptor<Q, R>, request: Partial<Q>): AsyncGenerator<R> {
    yield* this.#call(method, request);
  }

  async *#watch(fields: Partial<WatchCreateRequest>, options: { signal: AbortSignal }) {
    const createRequest = WatchCreateRequest.create({ ...fields, fragment: false });
    const requestUnion = { $case: 'createRequest', createRequest } as const;
    const call = startCall(this.clientPort(this.currentLeader), WatchService.watch, {
      requestUnion,
    });
    try {
      for (;;) {
        this.advance(200);
        if (call.responses.length === 0) await once(this.#events, 'write', options);
        yield* call.responses.splice(0);
      }
    } finally {
      call.cancel();
    }
  }
}

interface Hooks {
  readonly log?: (line: string) => void;
  readonly stopClients?: () => void;
}

/** Migrates and switches, and returns the output. */
async function run(source: Side, target: Side, hooks: Hooks = {}): Promise<string> {
  const lines: string[] = [];
  const log = (line: string): void => {
    lines.push(line);
    hooks.log?.(line);
  };
  const options = {
    tempDir: null,
    switches: true,
    stopsWrites: false,
    stopClients: hooks.stopClients ?? (() => undefined),
    skipsV2Keys: true,
    startsOver: false,
    signal: new AbortController().signal,
  };
  const report = { log, bar: () => NO_PROGRESS, lag() {}, end() {} };
  await migrate(source.remote('--from'), target.remote('--to'), options, report);
  return lines.join('\n');
}

describe('revoked certificates', () => {
  test('serial numbers are copied, including one that is revoked during the switch', async () => {
    const [source, target] = [new Side(), new Side()];
    source.revoke({ serials: ['a1'] });
    const stopClients = (): void => {
      expect(target.revocations.serials).toEqual(['a1']);
      source.revoke({ serials: ['b2'] });
    };
    const output = await run(source, target, { stopClients });
    expect(output).toMatch(/copied 1 certificate revocation\n[^]*switched at revision/);
    expect(output).not.toContain('- revoked certificates');
    expect(target.revocations).toEqual({ serials: ['a1', 'b2'], users: [] });
  });

  test('the switch does not begin until the target has revoked each user up to the same time', async () => {
    const [source, target] = [new Side(), new Side()];
    target.revoke({ users: ['ann'] });
    source.advance(1_000);
    source.revoke({ users: ['ann', 'bob'] });
    const stopClients = jest.fn();
    await expect(run(source, target, { stopClients })).rejects.toThrow(
      /for these users: "ann", "bob"\. .* copy revocations\.json/,
    );
    expect(stopClients).not.toHaveBeenCalled();
    target.advance(source.nowMs);
    target.revoke({ users: ['ann', 'bob'] });
    expect(await run(source, target)).toContain('switched at revision');
  });

  test('a user who is revoked during the switch is reported', async () => {
    const [source, target] = [new Side(), new Side()];
    const stopClients = (): void => source.revoke({ users: ['ann'] });
    await expect(run(source, target, { stopClients })).rejects.toThrow(
      /^--to accepts writes, .* for these users: "ann"/,
    );
  });
});

describe('revisions that are too large to replicate', () => {
  const LARGE = 530_000;

  /** Writes one after each of the first `times` lines of output that match `after`. */
  function writeLarge(source: Side, after: RegExp, times: number): Hooks {
    return { log: (line) => after.test(line) && times-- > 0 && source.write(LARGE) };
  }

  test('end the migration if no copy catches up, and it can be resumed', async () => {
    const [source, target] = [new Side(), new Side()];
    await expect(run(source, target, writeLarge(source, /^copied up to/, 5))).rejects.toThrow(
      /^5 copies in a row could not catch up with --from: revision 6 is too large.* pause/,
    );
    expect(await run(source, target)).toContain('switched at revision 6');
  });

  test('restart the copy any number of times if it catches up in between', async () => {
    const [source, target] = [new Side(), new Side()];
    const output = await run(source, target, writeLarge(source, /^not copied/, 6));
    expect(output.match(/copying again/g)).toHaveLength(6);
    expect(output).toContain('switched at revision 7');
  });
});
