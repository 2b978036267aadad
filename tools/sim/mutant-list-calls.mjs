// Planted bugs in Calls as links carry them (room `calls`). The same form as in mutant-list.mjs; run at
// level 2.

import { patch } from './mutant-list-wiring.mjs';

/** Every client comes through a gateway. */
const draw = { override: { members: 3, gateways: 2, access: 'gateways', newcomers: false } };
const ofWholeCalls = { override: { ...draw.override, mixesBuilds: false } };
const ofSmallLinks = { override: { ...draw.override, linkCreditBytes: 1_000 } };

export const CALLS = [
  {
    id: '90',
    what: 'an answer goes to the call behind its own',
    limit: 20,
    draw: ofWholeCalls,
    patches: [
      patch(
        'libs/protocol/call-mux/src/mux-client.ts',
        'const whole = this.#take(callId);\n    if (whole === undefined) return this.#calls.get(callId)?.answer(',
        'const whole = this.#take(callId + 1) ?? this.#take(callId);\n' +
          '    if (whole === undefined) return this.#calls.get(callId)?.answer(',
      ),
    ],
  },
  {
    id: '91',
    what: 'credit that was kept back during a pause is forgotten',
    limit: 100,
    draw: {
      override: { ...ofSmallLinks.override, clientCreditBytes: 500, readerStallChance: 0.2 },
    },
    patches: [
      patch(
        'libs/protocol/call-mux/src/inbound.ts',
        'this.#paused = false;\n    this.#deliver();\n    this.#giveCredit();',
        'this.#paused = false;\n    this.#deliver();\n    this.#taken = 0;',
      ),
    ],
  },
  {
    id: '92',
    what: 'a write comes without its session, so that its repetition counts twice',
    limit: 100,
    draw: { ...ofWholeCalls, kinds: ['reset', 'kill', 'gateway-pause'] },
    patches: [
      patch(
        'libs/server/api/src/call/unary-call.ts',
        'return this.scope.session ?? 0n;',
        'return this.callId % 8 > 0 ? (this.scope.session ?? 0n) : 0n;',
      ),
    ],
  },
  {
    id: '93',
    what: 'a write has the place of the next one of its session',
    limit: 20,
    draw: ofWholeCalls,
    patches: [
      patch(
        'libs/protocol/call-mux/src/mux-server.ts',
        'entrance.handle(this, callId, message, timeoutMs, place)',
        'entrance.handle(this, callId, message, timeoutMs,\n' +
          '        place && { ...place, sequence: place.sequence + (callId % 8 ? 0 : 1) })',
      ),
    ],
  },
  {
    id: '94',
    what: 'a call goes under the head of another one with other metadata',
    limit: 100,
    draw: { override: { ...ofWholeCalls.override, changesRights: true } },
    patches: [
      patch(
        'libs/protocol/call-mux/src/header-table.ts',
        'for (const [name, value] of known) if (metadata.get(name) !== value) return false;',
        '',
      ),
    ],
  },
  {
    id: '95',
    what: 'a link that was behind stays silent',
    limit: 100,
    draw: ofSmallLinks,
    patches: [
      patch(
        'libs/protocol/call-mux/src/call-scheduler.ts',
        'this.#waiting = false;\n    this.#flush();',
        '',
      ),
    ],
  },
  {
    id: '96',
    what: 'a message in many pieces loses one',
    limit: 20,
    draw: ofSmallLinks,
    patches: [
      patch(
        'libs/protocol/call-mux/src/inbound.ts',
        'const pieces = this.#pieces;',
        'const pieces = this.#pieces.length > 2 ? this.#pieces.slice(1) : this.#pieces;',
      ),
    ],
  },
  {
    id: '97',
    what: 'rights are looked at before a read is confirmed, and not behind',
    limit: 100,
    draw: { override: { ...ofWholeCalls.override, changesRights: true } },
    patches: [
      patch('libs/server/api/src/kv/kv.ts', "api.access.checkKeys(head, 'range', request)", 'null'),
    ],
  },
];
