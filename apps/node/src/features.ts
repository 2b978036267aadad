/**
 * The one file in which the core meets the optional features (ADR 28). `npm run check` rejects an import
 * of an optional or client package from any other file of the core.
 */
import { isMainThread } from 'node:worker_threads';
import {
  ACCESS_LOG_FLAGS,
  AccessLog,
  type AccessLogOptions,
  accessLogOptions,
  memberTokenUsers,
} from '@conclave/access-log';
import { runBackupWorker } from '@conclave/backup';
import {
  BACKUPS_AT_STARTUP,
  attachBackups,
  checkStoreUrls,
  isArchiveProcess,
  openArchiveStore,
  runArchiveProcess,
} from '@conclave/backup/node';
import type { Tracer } from '@conclave/base';
import { PUBLISHED_LISTS_KEY, makeSelfSigned, signedSerials } from '@conclave/certs';
import { attachConsole, newTrafficCounter } from '@conclave/console-server/node';
import { CopyWatch } from '@conclave/copy-watch';
import { attachDiscovery, findMembers } from '@conclave/discovery/node';
import { openFailpoints } from '@conclave/failpoints';
import { FEED_FLAGS, type FeedOptions, feedOptions } from '@conclave/feed';
import { attachFeed } from '@conclave/feed/node';
import { jsonEndpoint, plainEndpoint, socketEndpoint } from '@conclave/http-api';
import { RejoinLoop, attachJoining } from '@conclave/join-node';
import type { Caches } from '@conclave/memory';
import { convertEtcdData, needsConversion } from '@conclave/migration';
import { IMPORT_SERVICE } from '@conclave/migration/rpc';
import {
  type AssembledNode,
  ConclaveNode,
  type FailpointHooks,
  type LoadResult,
  type NodeAttachment,
  type NodeConfig,
  type NodeFeatures,
  type NodeHooks,
  type OptionalConfig,
  type StartupFeatures,
  flagGroups,
  importPublishedRevocations,
  loadNodeConfig,
} from '@conclave/node';
import { exportOverOtlp } from '@conclave/otlp';
import { pprofPage } from '@conclave/pprof';
import {
  type Environment,
  type FlagGroup,
  FlagReader,
  type ProcessLifecycle,
  type StartExport,
  defineFlags,
} from '@conclave/process';
import { v2Endpoint } from '@conclave/v2-http';
import { V2Keys, v2Attachment } from '@conclave/v2-service';

/** Set by the bundler. If it is false, the failpoint code is left out of the bundle. */
declare const CONCLAVE_FAILPOINTS: boolean;

interface FeatureConfig {
  /** Null if the change feed is disabled. */
  readonly feed: FeedOptions | null;
  /** Null if the access log is disabled. */
  readonly accessLog: AccessLogOptions | null;
}

export type ProgramConfig = NodeConfig & FeatureConfig;

const FEED = defineFlags(FEED_FLAGS);
const ACCESS_LOG = defineFlags(ACCESS_LOG_FLAGS);

const OPTIONAL_CONFIG: OptionalConfig<FeatureConfig> = {
  flagGroups: [
    ['Access log', ACCESS_LOG],
    ['Change feed', FEED],
  ],
  read(config, settings, errors) {
    const feed = feedOptions(new FlagReader(FEED, settings), errors);
    const accessLog = accessLogOptions(
      new FlagReader(ACCESS_LOG, settings),
      config.logOutputs,
      errors,
    );
    checkStoreUrls(config, errors);
    return { feed, accessLog };
  },
};

export const FLAG_GROUPS: readonly FlagGroup[] = flagGroups(OPTIONAL_CONFIG.flagGroups);

export function loadConfig(
  args: readonly string[],
  environment: Environment,
): LoadResult<FeatureConfig> {
  return loadNodeConfig(args, environment, OPTIONAL_CONFIG);
}

export const startExport: StartExport = exportOverOtlp;

export const STARTUP_FEATURES: StartupFeatures = {
  // `--enable-v2` selects only the endpoint. Another member may have it, so all members hold the keys.
  newV2State: () => new V2Keys(),
  newCopyDetector: () => new CopyWatch(),
  findMembers,
  backups: BACKUPS_AT_STARTUP,
  etcdData: { needsConversion, convert: convertEtcdData },
};

/** Resolves when the member serves clients. */
export async function runMember(
  config: ProgramConfig,
  lifecycle: ProcessLifecycle,
  tracer: Tracer | null,
  hooks: NodeHooks,
): Promise<void> {
  const { telemetry } = lifecycle;
  const accessLog = config.accessLog && AccessLog.open(config.accessLog, telemetry);
  if (accessLog !== null) lifecycle.onShutdown(() => accessLog.close());
  const features = nodeFeatures(config, accessLog);
  await makeSelfSigned(config.selfSigned, telemetry);
  if (config.autoJoin !== null) {
    const loop = new RejoinLoop(config, telemetry, tracer, hooks, features);
    lifecycle.onShutdown(() => loop.stop());
    return loop.start();
  }
  const node = await ConclaveNode.open(config, telemetry, tracer, hooks, features);
  await node.listenForPeers();
  await node.serveClients();
  lifecycle.onShutdown(() => node.stop());
}

function nodeFeatures(config: ProgramConfig, accessLog: AccessLog | null): NodeFeatures {
  return {
    startup: STARTUP_FEATURES,
    prepare({ telemetry }) {
      const archiveStore = openArchiveStore(config, telemetry);
      const traffic = newTrafficCounter(config);
      let member: AssembledNode['member'];
      const users = memberTokenUsers(() => member.api.context);
      return {
        observeCalls: (handler) => traffic.counted(accessLog?.observe(handler, users) ?? handler),
        needsClientAddresses: accessLog !== null,
        attach(node) {
          member = node.member;
          node.member.attach(v2Attachment(node.member.replica));
          node.member.attach(IMPORT_SERVICE);
          const backups = attachBackups(node, archiveStore);
          return [
            endpoints(config, node.member.api.ledger.caches),
            attachFeed(node, config.feed),
            backups,
            attachConsole(node, traffic, backups),
            attachJoining(node),
            attachDiscovery(node),
            importPublishedRevocations(node, PUBLISHED_LISTS_KEY, signedSerials),
          ];
        },
      };
    },
  };
}

function endpoints(
  { jsonGateway, v2, pprof, memoryLimit }: NodeConfig,
  caches: Caches,
): NodeAttachment {
  const profiles = () => ({ handle: pprofPage() });
  const all = [
    socketEndpoint,
    jsonGateway && jsonEndpoint,
    // A member's caches take most of its memory.
    jsonGateway && plainEndpoint({ subscriberBytesMax: memoryLimit.bytes / 4 }, caches),
    v2 && v2Endpoint,
    pprof && profiles,
  ];
  return { endpoints: all.filter((endpoint) => endpoint !== false) };
}

/** Resolves to null unless this is a build with failpoints. */
export async function loadFailpoints(): Promise<FailpointHooks | null> {
  return CONCLAVE_FAILPOINTS ? openFailpoints(process.env) : null;
}

/** Backups run this program again as a child process or a thread. Returns false in a member's own thread. */
export function runAsBackupWorker(): boolean {
  if (isArchiveProcess()) runArchiveProcess();
  else if (!isMainThread) void runBackupWorker();
  else return false;
  return true;
}
