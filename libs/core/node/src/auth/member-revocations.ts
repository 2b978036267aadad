/**
 * The revocations that a member enforces and sends to gateways (ADR 44): those in the replicated state,
 * and those in a file beside its data. A restore leaves that file in place, and the member then proposes
 * whatever the restored state lacks.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Probe } from '@conclave/base';
import { type Replica, memberProposal } from '@conclave/replica';
import type { Tls } from '@conclave/sockets';
import { Feature } from '@conclave/statemachine';
import { writeFileDurablySync } from '@conclave/storage/files';
import {
  NO_REVOCATIONS,
  REVOCATIONS_FILE,
  RequestField,
  Revocations,
  areValidRevocations,
  mergeRevocations,
} from '@conclave/wire';

const FORMAT = 1;
const RETRY_MS = 10_000;

type TlsPorts = Readonly<Record<'clientTls' | 'peerTls', Tls | null>>;

export class MemberRevocations {
  readonly #file: string;
  readonly #ports: TlsPorts;
  readonly #probe: Probe;
  #all = NO_REVOCATIONS;
  #saved = NO_REVOCATIONS;
  #replicated = NO_REVOCATIONS;
  /** `#all` has revocations that `#replicated` lacks. */
  #isAhead = false;
  #saveAtMs = 0;
  #proposeAtMs = 0;

  constructor(dataDir: string, ports: TlsPorts, probe: Probe) {
    this.#file = join(dataDir, REVOCATIONS_FILE);
    this.#ports = ports;
    this.#probe = probe;
    if (existsSync(this.#file)) this.add(readSaved(this.#file, probe));
    this.#saved = this.#all;
  }

  add(added: Revocations): void {
    const all = mergeRevocations(this.#all, added);
    this.#isAhead = mergeRevocations(this.#replicated, all) !== this.#replicated;
    if (all === this.#all) return;
    this.#all = all;
    this.#ports.clientTls?.revokedPeers.set(all);
    // Members may share a common name with a user, and must stay connected.
    this.#ports.peerTls?.revokedPeers.set({ ...all, users: [] });
    const fields = { serials: all.serials.length, users: all.users.length };
    this.#probe.log('info', 'enforcing certificate revocations', fields);
  }

  /** Enforces those of the replicated state. Returns all, as the same object until they change. */
  update(replicated: Revocations): Revocations {
    if (replicated !== this.#replicated) {
      this.#replicated = replicated;
      this.add(replicated);
    }
    return this.#all;
  }

  poll(replica: Replica, nowMs: number): void {
    const all = this.update(replica.machine.revocations);
    if (all !== this.#saved && nowMs >= this.#saveAtMs) this.#save(nowMs);
    if (!this.#isAhead || nowMs < this.#proposeAtMs) return;
    if (!replica.published || replica.machine.feature < Feature.REVOCATIONS) return;
    this.#proposeAtMs = nowMs + RETRY_MS;
    const entry = memberProposal(RequestField.REVOKE_CERTIFICATES, Revocations.encode(all));
    replica.proposeInternal(entry, (proposed) => {
      const result = proposed.ok ? proposed.result : proposed;
      if (result.ok) return;
      if (result.code === 'too-many-revocations') this.#proposeAtMs = Infinity;
      this.#probe.log('warn', 'cannot replicate the saved revocations', { error: result.code });
    });
  }

  #save(nowMs: number): void {
    try {
      writeFileDurablySync(this.#file, `${JSON.stringify({ format: FORMAT, ...this.#all })}\n`);
      this.#saved = this.#all;
    } catch (error) {
      this.#saveAtMs = nowMs + RETRY_MS;
      const fields = { file: this.#file, error: (error as Error).message };
      this.#probe.log('warn', 'cannot save the revocations, so a restore may undo them', fields);
    }
  }
}

/** Every member has a copy, so a damaged one does not prevent the start. */
function readSaved(file: string, probe: Probe): Revocations {
  try {
    const saved = JSON.parse(readFileSync(file, 'utf8')) as Revocations & { format: unknown };
    if (saved.format !== FORMAT) throw new Error(`unknown format ${String(saved.format)}`);
    const list = Revocations.decode(Revocations.encode(saved));
    if (!areValidRevocations(list)) throw new Error('invalid entry');
    return list;
  } catch (error) {
    const fields = { file, error: (error as Error).message };
    probe.log('error', 'cannot read the saved revocations; using only the replicated ones', fields);
    return NO_REVOCATIONS;
  }
}
