import { createSecureContext } from 'node:tls';
import { createCa } from './certificate.js';
import {
  createRevocationList,
  lostRevocations,
  mergeRevocationLists,
  readRevocationList,
  signedSerials,
} from './revocation-list.js';
import { loadX509 } from './signing.js';

const since = new Date('2026-02-03T04:05:06Z');
const newCa = () => createCa({ commonName: 'ca', organization: 'example' }, 1);

test('the library reads the entries, and accepts the signature', async () => {
  const ca = await newCa();
  const entries = [
    { serial: '01', since },
    { serial: 'ff00', since: new Date('2051-01-01T00:00:00Z') },
  ];
  const pem = await createRevocationList(entries, ca, 1);
  expect(await readRevocationList(pem)).toEqual(entries);
  const { X509Certificate, X509Crl } = await loadX509();
  const list = new X509Crl(pem);
  // Without the leading zero, servers would read a negative number.
  expect(Buffer.from(list.rawData).toString('hex')).toContain('020300ff00');
  expect(list.entries.map(({ revocationDate }) => revocationDate)).toEqual(
    entries.map((one) => one.since),
  );
  expect(await list.verify({ publicKey: new X509Certificate(ca.certificate) })).toBe(true);
  expect(await signedSerials(pem, (await newCa()).certificate)).toEqual([]);
});

test('every operation works on the documented maximum of 15,000 entries', async () => {
  const ca = await newCa();
  const entries = Array.from({ length: 15_000 }, (_, i) => ({
    serial: `4${i.toString(16).padStart(31, '0')}`,
    since,
  }));
  const all = await createRevocationList(entries, ca, 1);
  const fewer = await createRevocationList(entries.slice(1), ca, 1);
  createSecureContext({ crl: all });
  expect(await readRevocationList(all)).toHaveLength(entries.length);
  expect(await signedSerials(all, ca.certificate)).toHaveLength(entries.length);
  expect((await mergeRevocationLists([fewer, all])) === all).toBe(true);
  expect(await lostRevocations(Buffer.from(all), Buffer.from(fewer), [])).toEqual([
    entries[0]?.serial,
  ]);
});
