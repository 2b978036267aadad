import type { EngineOp } from '@conclave/base';
import { RequestField, Revocations } from '@conclave/wire';
import { RevokedCertificates } from './revoked-certificates.js';
import { LogWriter, Member } from './testing/member.js';

const LIST = { serials: ['a'], users: [{ name: 'b', untilMs: 5 }] };
/** Saved data: later builds must keep reading these bytes. */
const ROW = { key: Uint8Array.of(0x52), value: Uint8Array.of(10, 1, 97, 18, 5, 10, 1, 98, 16, 5) };

test('the entry is unknown before finalization', () => {
  const entry = new LogWriter().message(RequestField.REVOKE_CERTIFICATES, Revocations, LIST);
  expect(new Member().apply(entry).result).toMatchObject({ code: 'unknown-request' });
});

test('the saved row is read, and is not changed by a request above the limit', () => {
  const revoked = new RevokedCertificates();
  expect(revoked.rows()).toEqual([]);
  revoked.restore(ROW);
  const serials = Array.from({ length: 16_000 }, (_, i) => `${i}`.padStart(32, 'f'));
  expect(revoked.add({ serials, users: [] })).toBe('too-many-revocations');
  expect([revoked.list, revoked.rows()]).toEqual([LIST, [ROW]]);
  expect(revoked.add({ serials: serials.slice(1_000), users: [] })).toBeNull();
});

test('a revocation is stored although its batch repeats it, and a later repetition writes nothing', () => {
  const revoked = new RevokedCertificates();
  const batch = (): EngineOp[] => {
    const ops: EngineOp[] = [];
    for (let i = 0; i < 2; i++) revoked.add(LIST);
    revoked.takeOps(ops);
    return ops;
  };
  expect([batch(), batch()]).toEqual([[{ type: 'put', ...ROW }], []]);
});
