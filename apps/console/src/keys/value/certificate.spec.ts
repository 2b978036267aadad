import { parseCertificates } from './certificate.js';

const PEM = `
-----BEGIN CERTIFICATE-----
MIIB0zCCAXqgAwIBAgIUI+gjQ6DuG6GYx6j3Ey2x13FO5DswCgYIKoZIzj0EAwIw
JzEQMA4GA1UECgwHRXhhbXBsZTETMBEGA1UEAwwKZGIuZXhhbXBsZTAeFw0yNjEy
MjQxMDUzMDRaFw0zNjEyMjExMDUzMDRaMCcxEDAOBgNVBAoMB0V4YW1wbGUxEzAR
BgNVBAMMCmRiLmV4YW1wbGUwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAAQFzRcu
4HqnRQvXoUNqo/+b5RPyOwJR+goZBI3ZRJWsC6kaMpmCQ6H9TLqT5AulrcQj37LY
wf9DSeQoWFmytv1Uo4GDMIGAMB0GA1UdDgQWBBRYU66PxhjEPeHTzmY/U8xR+4D7
aTAfBgNVHSMEGDAWgBRYU66PxhjEPeHTzmY/U8xR+4D7aTAPBgNVHRMBAf8EBTAD
AQH/MC0GA1UdEQQmMCSCCmRiLmV4YW1wbGWHBH8AAAGHEAAAAAAAAAAAAAAAAAAA
AAEwCgYIKoZIzj0EAwIDRwAwRAIgetRBNmCa1NrofKZUsDI0H1KgT5NqMm2oef/g
79Sl+5ECICISXhfYNyFsnR9rEOuv29Ajtw6VUQovsmjjPU0sU9nL
-----END CERTIFICATE-----
`;

test('parses the subject, alternative names and validity period', () => {
  expect(parseCertificates(PEM + PEM)).toHaveLength(2);
  const [certificate] = parseCertificates(PEM);
  expect(certificate).toMatchObject({
    subject: 'O=Example, CN=db.example',
    issuer: 'O=Example, CN=db.example',
    names: ['db.example', '127.0.0.1', '0:0:0:0:0:0:0:1'],
  });
  const { fromMs = 0, untilMs = 0 } = certificate ?? {};
  expect(new Date(fromMs).toISOString()).toMatch(/^2026-12-24T10:5/);
  expect(untilMs - fromMs).toBe(3_650 * 86_400_000);
});

test('returns null for a truncated or invalid certificate', () => {
  const cut = PEM.replace(/A[^\n]+\n-----END/, '\n-----END');
  expect(parseCertificates(cut)).toEqual([null]);
  expect(parseCertificates('-----BEGIN CERTIFICATE-----AAAA-----END CERTIFICATE-----')).toEqual([
    null,
  ]);
  expect(parseCertificates('no such thing')).toEqual([]);
});
