import { EventEmitter, once } from 'node:events';
import { encodeUtf8 } from '@conclave/base';
import {
  AlarmType,
  Event,
  EventType,
  HashKVResponse,
  KeyValue,
  LeaseKeepAliveResponse,
  WatchResponse,
} from '@conclave/wire';
import type { MigrationReporter } from '../../progress-reporter.js';
import type { RemoteCluster } from '../remote-cluster.js';
import { switchOver } from './switch.js';
import type { MigrationTarget } from './target.js';
import type { V2Copier } from './v2-copier.js';

/** Two equal, idle clusters. A test changes `state`, or replaces methods. */
function clusters() {
  const state = { revision: 9, authRevision: 1, v2Writes: 0, isOpen: false };
  const alarms = new Set<AlarmType>();
  const hash = () => Promise.resolve(HashKVResponse.create({ compactRevision: -1 }));
  const source: Partial<RemoteCluster> = {
    revision: async () => state.revision,
    compactRevision: async (known) => known,
    hash,
    leases: async () => new Set(),
    ttlsOf: async () => new Map(),
    authState: async () => ({ enabled: true, revision: state.authRevision }),
    requestOrNull: async () => null,
    raiseAlarm: async (alarm) => {
      alarms.add(alarm);
      return async () => alarms.delete(alarm);
    },
    nextEndpoint: () => Promise.reject(new Error('there are no leases to renew')),
    async *watch() {
      const kv = KeyValue.create({ key: encodeUtf8('a') });
      yield WatchResponse.create({ events: [Event.create({ type: EventType.DELETE, kv })] });
    },
  };
  const target: Partial<MigrationTarget> = {
    revision: 9,
    compactRevision: 0,
    setLeases: async () => undefined,
    setUsers: async () => null,
    hash,
    open: async () => void (state.isOpen = true),
  };
  const v2: Partial<V2Copier> = {
    prepare: async () => undefined,
    copy: async () => undefined,
    finish: async () => undefined,
    sourceWrites: async () => state.v2Writes,
  };
  const report: Partial<MigrationReporter> = { log: () => undefined };
  const run = (stopClients?: () => void): Promise<void> => {
    const options = {
      source: source as RemoteCluster,
      targetCluster: { keysDigest: async (_revision) => 'target' } as RemoteCluster,
      target: target as MigrationTarget,
      v2: v2 as V2Copier,
      snapshot: () => Promise.reject(new Error('etcd has no revocations to read')),
      stopsWrites: stopClients === undefined,
      stopClients,
    };
    return switchOver(options, report as MigrationReporter, new AbortController().signal);
  };
  return { state, alarms, source, target, v2, run };
}

test.concurrent('the switch fails and leaves the target closed if it is compacted further than the source and has other keys', async () => {
  const { state, alarms, source, target, run } = clusters();
  target.hash = async () => HashKVResponse.create({ compactRevision: 5 });
  source.keysDigest = async () => 'source';
  await expect(run()).rejects.toThrow('the keys of --to differ');
  expect({ isOpen: state.isOpen, alarms: [...alarms] }).toEqual({ isOpen: false, alarms: [] });
});

test.concurrent('a switch that fails in its last step clears both alarms', async () => {
  const { alarms, v2, run } = clusters();
  v2.finish = () => Promise.reject(new Error(`failed with ${alarms.size} alarms`));
  await expect(run()).rejects.toThrow('failed with 2 alarms');
  expect([...alarms]).toEqual([]);
});

test.concurrent('the switch includes a delete that arrives just before the source rejects them', async () => {
  const { state, alarms, source, target, run } = clusters();
  const { raiseAlarm } = source as RemoteCluster;
  source.raiseAlarm = (alarm) => {
    if (alarm === AlarmType.CORRUPT) Object.assign(target, { revision: ++state.revision });
    return raiseAlarm(alarm);
  };
  const opened: unknown[] = [];
  target.open = async (revision) => void opened.push({ revision, alarms: [...alarms] });
  await run();
  expect(opened).toEqual([{ revision: 10, alarms: [AlarmType.NOSPACE, AlarmType.CORRUPT] }]);
});

test.concurrent('the switch reports the writes that the source still receives after it', async () => {
  const { state, alarms, target, run } = clusters();
  target.open = async () => {
    Object.assign(state, { revision: 10, authRevision: 2, v2Writes: 1 });
  };
  await expect(run()).rejects.toThrow('delete "a", changes to users or roles, changes to v2 keys.');
  expect(alarms.size).toBe(2);
});

test.concurrent('the switch copies users again if they change while it compares the clusters', async () => {
  const { state, target, run } = clusters();
  const copied: number[] = [];
  target.setUsers = async () => {
    copied.push(state.authRevision);
    state.authRevision = 2;
    return null;
  };
  await run();
  expect(copied).toEqual([1, 2]);
  expect(state.isOpen).toBe(true);
});

test.concurrent('a switch that stops the clients itself waits until every lease has been renewed', async () => {
  const { state, alarms, source, target, run } = clusters();
  const events: string[] = [];
  const [sent, read] = [new EventEmitter(), new EventEmitter()];
  const stream = {
    send: async () => void sent.emit('renewal'),
    cancel() {},
    async *[Symbol.asyncIterator]() {
      await once(sent, 'renewal');
      // More reads than a whole switch needs.
      for (let i = 0; i < 10; i++) await once(read, 'revision');
      events.push('renewed');
      yield LeaseKeepAliveResponse.encode(LeaseKeepAliveResponse.create({ ID: 7n, TTL: 15 }));
    },
  };
  Object.assign(source, {
    revision: async () => {
      read.emit('revision');
      return state.revision;
    },
    leases: async () => new Set([7n]),
    ttlsOf: async () => new Map([[7n, 15]]),
    nextEndpoint: async () => 'http://source',
    endpoints: { openStream: async () => stream },
  });
  target.open = async () => void events.push('opened');
  await run(() => events.push('stopped'));
  expect(events).toEqual(['stopped', 'renewed', 'opened']);
  expect([...alarms]).toEqual([]);
});
