/**
 * The revocations that a member enforces and sends to gateways (ADR 44): those in the replicated state,
 * and those in a file beside its data. A restore leaves that file in place, and the member then proposes
 * whatever the restored state lacks. The file names the trusted CAs, because the directory may be reused for
 * another cluster, which has users of the same names.
 */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Probe } from '@conclave/base';
import { type Replica, memberProposal } from '@conclave/replica';
import type { Tls } from '@conclave/sockets';
import { withDirectoryNames } from '@conclave/storage';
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
  #cas: readonly string[];
  #checkCasAtMs = 0;
  #saveAtMs = 0;
  #proposeAtMs = 0;

  constructor(dataDir: string, ports: TlsPorts, probe: Probe) {
    this.#file = join(dataDir, REVOCATIONS_FILE);
    this.#ports = ports;
    this.#probe = probe;
    this.#cas = trustedCas(ports) ?? [];
    if (existsSync(this.#file)) this.add(readSaved(this.#file, this.#cas, probe));
  }

  ownSerials(): string[] {
    const { clientTls, peerTls } = this.#ports;
    return [clientTls, peerTls].flatMap((tls) => tls?.ownSerials() ?? []);
  }

  /** Lists this member's certificates, and those of the members and gateways that are connected to it. */
  serialsInUse(): string[] {
    const open = this.#ports.peerTls?.revokedPeers.openSerials() ?? [];
    return [...new Set([...this.ownSerials(), ...open])];
  }

  /** Adds revocations from outside the replicated state, except those that would disconnect a server. */
  add({ serials, users }: Revocations): void {
    const used = this.serialsInUse().filter((serial) => serials.includes(serial));
    if (used.length > 0) {
      this.#probe.log('error', 'not importing the revocation of certificates that servers use', {
        serials: used.join(),
        advice:
          'replace these certificates, and revoke them again, with --force if a stolen host uses one',
      });
    }
    this.#enforce({ serials: serials.filter((serial) => !used.includes(serial)), users });
  }

  #enforce(added: Revocations): void {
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
      this.#enforce(replicated);
    }
    return this.#all;
  }

  /** `locked` is the path of the data directory that this process has opened. */
  poll(replica: Replica, nowMs: number, locked: string): void {
    const all = this.update(replica.machine.revocations);
    if (all !== NO_REVOCATIONS && nowMs >= this.#checkCasAtMs) this.#followCaRotation(nowMs);
    if (all !== this.#saved && nowMs >= this.#saveAtMs)
      this.#save(nowMs, join(locked, REVOCATIONS_FILE));
    if (!this.#isAhead || nowMs < this.#proposeAtMs) return;
    if (!replica.published) return;
    this.#proposeAtMs = nowMs + RETRY_MS;
    const entry = memberProposal(RequestField.REVOKE_CERTIFICATES, Revocations.encode(all));
    replica.proposeInternal(entry, (proposed) => {
      const result = proposed.ok ? proposed.result : proposed;
      if (result.ok) return;
      if (result.code === 'too-many-revocations') this.#proposeAtMs = Infinity;
      this.#probe.log('warn', 'cannot replicate the saved revocations', { error: result.code });
    });
  }

  #followCaRotation(nowMs: number): void {
    this.#checkCasAtMs = nowMs + RETRY_MS;
    const cas = trustedCas(this.#ports) ?? this.#cas;
    if (cas.join() !== this.#cas.join()) this.#saved = NO_REVOCATIONS;
    this.#cas = cas;
  }

  #save(nowMs: number, file: string): void {
    try {
      writeFileDurablySync(
        file,
        `${JSON.stringify({ format: FORMAT, cas: this.#cas, ...this.#all })}\n`,
      );
      this.#saved = this.#all;
    } catch (error) {
      this.#saveAtMs = nowMs + RETRY_MS;
      const fields = { file: this.#file, error: withDirectoryNames((error as Error).message) };
      this.#probe.log('warn', 'cannot save the revocations, so a restore may undo them', fields);
    }
  }
}

/** Returns digests of the CAs for clients, or else of those for peers. Null while a file is unusable. */
function trustedCas({ clientTls, peerTls }: TlsPorts): string[] | null {
  const state = (clientTls?.files.trustedCaFile ? clientTls : peerTls)?.refresh();
  if (state === null) return null;
  return (state?.anchors ?? []).map(({ publicKey }) =>
    createHash('sha256').update(publicKey).digest('hex'),
  );
}

/** Every member has a copy, so a damaged one does not prevent the start. */
function readSaved(file: string, cas: readonly string[], probe: Probe): Revocations {
  try {
    const saved = JSON.parse(readFileSync(file, 'utf8')) as Revocations & {
      format: unknown;
      cas?: string[];
    };
    if (saved.format !== FORMAT) throw new Error(`unknown format ${String(saved.format)}`);
    if (saved.cas?.length && !saved.cas.some((ca) => cas.includes(ca)))
      throw new Error('the file belongs to a cluster with other CAs');
    const list = Revocations.decode(Revocations.encode(saved));
    if (!areValidRevocations(list)) throw new Error('invalid entry');
    return list;
  } catch (error) {
    const fields = { file, error: (error as Error).message };
    probe.log('error', 'cannot read the saved revocations; using only the replicated ones', fields);
    return NO_REVOCATIONS;
  }
}
