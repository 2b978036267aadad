/** Level 2 mutants: calls over links. */
import type { Mutant } from './mutant.js';

/** Every client connects through a gateway. */
const draw = { override: { members: 3, gateways: 2, access: 'gateways', newcomers: false } };
const unaryCalls = { override: { ...draw.override, mixesBuilds: false } };
const smallLinks = { override: { ...draw.override, linkCreditBytes: 1_000 } };

export const CALL_MUX: Mutant[] = [
  {
    id: '90',
    what: 'a response is delivered to the next call',
    limit: 20,
    draw: unaryCalls,
    file: 'libs/core/protocol/call-mux/src/mux-client.ts',
    find: 'const unaryCall = this.#take(callId);\n    if (unaryCall === undefined) return this.#calls.get(callId)?.onResponse(',
    replace:
      'const unaryCall = this.#take(callId + 1) ?? this.#take(callId);\n' +
      '    if (unaryCall === undefined) return this.#calls.get(callId)?.onResponse(',
  },
  {
    id: '91',
    what: 'credit that was withheld during a pause is lost',
    limit: 100,
    draw: {
      override: { ...smallLinks.override, clientCreditBytes: 500, readerStallChance: 0.2 },
    },
    file: 'libs/core/protocol/call-mux/src/inbound.ts',
    find: 'this.#paused = false;\n    this.#deliver();\n    this.#giveCredit();',
    replace: 'this.#paused = false;\n    this.#deliver();\n    this.#window.refill();',
  },
  {
    id: '92',
    what: 'a write loses its session, so a retry is applied twice',
    limit: 100,
    draw: { ...unaryCalls, kinds: ['reset', 'kill', 'gateway-pause'] },
    file: 'libs/core/server/api/src/call/unary-call.ts',
    find: 'return this.scope.session ?? 0n;',
    replace: 'return this.callId % 8 > 0 ? (this.scope.session ?? 0n) : 0n;',
  },
  {
    id: '93',
    what: 'a write gets the next sequence number of its session',
    limit: 20,
    draw: unaryCalls,
    file: 'libs/core/protocol/call-mux/src/mux-server.ts',
    find: 'handler.handle(this, callId, message, timeoutMs, writeSequence)',
    replace:
      'handler.handle(this, callId, message, timeoutMs,\n' +
      '        writeSequence && { ...writeSequence, sequence: writeSequence.sequence + (callId % 8 ? 0 : 1) })',
  },
  {
    id: '94',
    what: "a call reuses another call's headers despite different metadata",
    limit: 100,
    draw: { override: { ...unaryCalls.override, changesRights: true } },
    file: 'libs/core/protocol/call-mux/src/header-table.ts',
    find: 'for (const [name, value] of known) if (metadata.get(name) !== value) return false;',
    replace: '',
  },
  {
    id: '95',
    what: 'a link does not resume sending after backpressure',
    limit: 100,
    draw: smallLinks,
    file: 'libs/core/protocol/call-mux/src/call-scheduler.ts',
    find: 'this.#waiting = false;\n    this.#flush();',
    replace: '',
  },
  {
    id: '96',
    what: 'a fragmented message loses a fragment',
    limit: 20,
    draw: smallLinks,
    file: 'libs/core/protocol/call-mux/src/inbound.ts',
    find: 'const fragments = this.#fragments;',
    replace:
      'const fragments = this.#fragments.length > 2 ? this.#fragments.slice(1) : this.#fragments;',
  },
  {
    id: '97',
    what: 'permissions are not checked again after a read is confirmed',
    limit: 100,
    draw: { override: { ...unaryCalls.override, changesRights: true } },
    file: 'libs/core/server/api/src/kv/kv.ts',
    find: "api.access.checkKeys(headers, 'range', request)",
    replace: 'null',
  },
];
