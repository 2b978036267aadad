// Generated from libs/core/protocol/wire/proto by `npm run generate`. Do not edit.
import {
  type MethodDescriptor,
} from '../protobuf/codec.js';
import {
  AuthService,
  CertificatesService,
  ChangesService,
  ClusterService,
  ElectionService,
  HealthService,
  ImportService,
  InsightService,
  KvService,
  LeaseService,
  LockService,
  MaintenanceService,
  QuotaService,
  SessionService,
  TokensService,
  UpgradeService,
  V2Service,
  WatchService,
} from './services.js';

/** Every method of every service, with untyped codecs; a service has typed ones. */
export const METHODS: readonly MethodDescriptor[] = [
  ...(Object.values(SessionService) as unknown as MethodDescriptor[]),
  ...(Object.values(ChangesService) as unknown as MethodDescriptor[]),
  ...(Object.values(TokensService) as unknown as MethodDescriptor[]),
  ...(Object.values(V2Service) as unknown as MethodDescriptor[]),
  ...(Object.values(ImportService) as unknown as MethodDescriptor[]),
  ...(Object.values(ElectionService) as unknown as MethodDescriptor[]),
  ...(Object.values(HealthService) as unknown as MethodDescriptor[]),
  ...(Object.values(InsightService) as unknown as MethodDescriptor[]),
  ...(Object.values(LockService) as unknown as MethodDescriptor[]),
  ...(Object.values(QuotaService) as unknown as MethodDescriptor[]),
  ...(Object.values(CertificatesService) as unknown as MethodDescriptor[]),
  ...(Object.values(KvService) as unknown as MethodDescriptor[]),
  ...(Object.values(WatchService) as unknown as MethodDescriptor[]),
  ...(Object.values(LeaseService) as unknown as MethodDescriptor[]),
  ...(Object.values(ClusterService) as unknown as MethodDescriptor[]),
  ...(Object.values(MaintenanceService) as unknown as MethodDescriptor[]),
  ...(Object.values(AuthService) as unknown as MethodDescriptor[]),
  ...(Object.values(UpgradeService) as unknown as MethodDescriptor[]),
];

/** gRPC path to method. */
export const METHODS_BY_PATH: ReadonlyMap<string, MethodDescriptor> = new Map(
  METHODS.map((method) => [method.path, method]),
);

/** HTTP path of the JSON gateway to method. */
export const METHODS_BY_HTTP_PATH: ReadonlyMap<string, MethodDescriptor> = new Map(
  METHODS.flatMap((method) => method.httpPaths.map((path) => [path, method] as const)),
);
