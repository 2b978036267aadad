import { MetricsText } from '@conclave/diagnostics';
import { certificateExpiries } from './certificates.js';

const NOW_MS = Date.parse('2026-06-01T12:00:00Z');
const DAY_MS = 86_400_000;

test.each([
  [-0.5, 'bad', 'expired'],
  [6.5, 'bad', '6 days left'],
  [29.9, 'warn', '29 days left'],
  [364.9, 'good', '364 days left'],
])('a certificate that expires in %d days is %s: %s', (days, tone, text) => {
  const seconds = (NOW_MS + days * DAY_MS) / 1_000;
  const page = `conclave_tls_certificate_expiry_seconds{port="clients"} ${seconds}`;
  expect(certificateExpiries(new MetricsText(page), NOW_MS)).toMatchObject([
    { to: 'clients', tone, text },
  ]);
});

test('sorts by expiry, and returns nothing without TLS', () => {
  const page = [
    `conclave_tls_certificate_expiry_seconds{port="clients"} ${NOW_MS / 1_000 + 9}`,
    `conclave_tls_certificate_expiry_seconds{port="peers"} ${NOW_MS / 1_000 + 5}`,
  ].join('\n');
  expect(certificateExpiries(new MetricsText(page), NOW_MS).map(({ to }) => to)).toEqual([
    'peers',
    'clients',
  ]);
  expect(certificateExpiries(null, NOW_MS)).toEqual([]);
});
