/**
 * The Import service, which a live migration uses to fill this cluster. The state machine
 * implements the steps.
 */
import {
  type ApiAttachment,
  type ApiContext,
  type UnaryCall,
  implement,
  unlessGatewayIsCutOff,
} from '@conclave/api';
import { announceAllocation } from '@conclave/base';
import {
  ImportRequest,
  ImportResponse,
  ImportService,
  ImportStateRequest,
  ImportStep,
  RequestField,
} from '@conclave/wire';
import { splitStep } from './step-parts.js';

export const IMPORT_SERVICE: ApiAttachment = {
  methods: implement(ImportService, { step: importStep, state: importState }),
};

function importStep(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  announceAllocation(body.length);
  const request = ImportRequest.decode(body);
  const parts = splitStep(request);
  const { leases, auth } = api.replica.machine;
  // A step that adds nothing may be the compaction or the revocation that frees the space.
  const adds = request.versions.length > 0 || request.leases.some(({ ID }) => !leases.exists(ID));
  if (adds && !api.space.admit(call, body.length)) return;
  // A session would treat the later parts as duplicates of the first.
  const isWhole = parts.length === 1 || call.session !== 0n;
  const write = (): void =>
    isWhole ? api.write(call, RequestField.IMPORT, body) : writeParts(api, call, parts);
  if (request.users?.enabled && !auth.enabled) unlessGatewayIsCutOff(api, call, write);
  else write();
}

/** Proposes each part after the previous one is applied, and removes it from `parts`. */
function writeParts(api: ApiContext, call: UnaryCall, parts: ImportRequest[]): void {
  const part = parts.shift() as ImportRequest;
  const last = part.step === ImportStep.FOLLOW ? (part.versions.at(-1)?.kv?.modRevision ?? 0) : 0;
  api.write(call, RequestField.IMPORT, ImportRequest.encode(part), (response, revision) => {
    // A FOLLOW that fails partway reports its progress as a success.
    if (parts.length === 0 || revision < last) call.reply(api.encodeResponse(revision, response));
    else writeParts(api, call, parts);
  });
}

function importState(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  ImportStateRequest.decode(body);
  api.linearizable(call, () => {
    const { importId: id, importPhase, store } = api.replica.machine;
    const { revision, compactRevision } = store;
    const copying = importPhase === 'copying';
    const state = { id, copying, revision, compactRevision };
    api.reply(call, ImportResponse.encode(ImportResponse.create(state)));
  });
}
