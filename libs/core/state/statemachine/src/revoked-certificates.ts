/** The cluster's revoked certificates (ADR 44). They apply whether or not authentication is enabled. */
import type { EngineOp, EngineRow } from '@conclave/base';
import {
  NO_REVOCATIONS,
  REVOCATIONS_BYTES_MAX,
  Revocations,
  mergeRevocations,
} from '@conclave/wire';
import { RowKind } from './persistence/rows.js';

const KEY = Uint8Array.of(RowKind.REVOCATIONS);

export class RevokedCertificates {
  #list = NO_REVOCATIONS;
  #dirty = false;

  get list(): Revocations {
    return this.#list;
  }

  add(added: Revocations): 'too-many-revocations' | null {
    const merged = mergeRevocations(this.#list, added);
    if (Revocations.sizeOf(merged) > REVOCATIONS_BYTES_MAX) return 'too-many-revocations';
    this.#dirty ||= merged !== this.#list;
    this.#list = merged;
    return null;
  }

  /** Throws DecodeError. */
  restore({ value }: EngineRow): null {
    this.#list = Revocations.decode(value);
    return null;
  }

  reset(): void {
    this.#list = NO_REVOCATIONS;
    this.#dirty = false;
  }

  takeOps(ops: EngineOp[]): void {
    if (!this.#dirty) return;
    this.#dirty = false;
    for (const row of this.rows()) ops.push({ type: 'put', ...row });
  }

  rows(): EngineRow[] {
    return this.#list === NO_REVOCATIONS
      ? []
      : [{ key: KEY, value: Revocations.encode(this.#list) }];
  }
}
