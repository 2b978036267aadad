/** The handlers of conclave.Tokens, which `TokenSync` calls on the other members. */
import type { ValidToken } from '@conclave/auth';
import { EMPTY_BYTES } from '@conclave/base';
import { TokenFetchRequest, TokenFetchResponse, TokenRenewRequest } from '@conclave/wire';
import type { ApiContext } from '../context.js';
import type { UnaryCall } from '../call/unary-call.js';

/** Limits a response to about 20,000 tokens. Any others are fetched when they are used. */
const RESPONSE_CHARACTERS_MAX = 640 * 1024;

export function renewTokens(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { machine, nowMs } = api.replica;
  const { tokens } = TokenRenewRequest.decode(body);
  const missing = tokens.filter((token) => !machine.tokens.renew(token, nowMs));
  // The sender may not have applied a revocation yet, so this request must not add tokens by itself.
  api.tokenSync.recover(missing, () => undefined);
  call.reply(EMPTY_BYTES);
}

export function fetchTokens(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const request = TokenFetchRequest.decode(body);
  const { replica } = api;
  const respond = (isApplied: boolean): void => {
    if (!isApplied) return call.fail('timeout');
    const tokens = api.tokenSync.isStarted ? validTokens(api, request.tokens) : [];
    call.reply(TokenFetchResponse.encode({ tokens }));
  };
  call.hold(() => replica.whenApplied(request.appliedIndex, replica.electionMs, respond));
}

function validTokens(api: ApiContext, requested: readonly string[]): ValidToken[] {
  const { machine, nowMs } = api.replica;
  const found: ValidToken[] = [];
  let characters = 0;
  for (const token of requested.length > 0 ? requested : machine.tokens.list()) {
    const valid = machine.tokens.peek(token, nowMs);
    if (valid === null) continue;
    characters += token.length + valid.username.length;
    if (characters > RESPONSE_CHARACTERS_MAX) break;
    found.push(valid);
  }
  return found;
}
