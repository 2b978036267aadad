/**
 * The Import service, which a live migration uses to fill this cluster. The state machine
 * implements the steps.
 */
import { type ApiAttachment, type ApiContext, type UnaryCall, implement } from '@conclave/api';
import { announceAllocation } from '@conclave/base';
import { ImportResponse, ImportService, ImportStateRequest, RequestField } from '@conclave/wire';

export const IMPORT_SERVICE: ApiAttachment = {
  methods: implement(ImportService, { step: importStep, state: importState }),
};

function importStep(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  announceAllocation(body.length);
  ImportService.step.request.decode(body);
  if (api.checkQuota(call, body.length)) api.write(call, RequestField.IMPORT, body);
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
