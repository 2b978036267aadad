/** Tests the order of lookups while the DNS server is silent. `tls.slow.spec.ts` tests the rule itself. */
import type { Certificate } from '../x509/certificate.js';
import { AddressRule } from './address-rule.js';

const HOSTS: Record<string, string[]> = { n1: ['10.0.0.1'], n2: ['10.0.0.2'], gw: ['10.0.0.9'] };

let lookups: string[];
let rule: AddressRule;

beforeEach(() => {
  jest.useFakeTimers();
  lookups = [];
  const lookUp = (name: string): Promise<string[]> => {
    lookups.push(name);
    const local = HOSTS[name];
    if (local !== undefined) return Promise.resolve(local);
    return new Promise((_, reject) => setTimeout(reject, 10_000, new Error('EAI_AGAIN')));
  };
  rule = new AddressRule(() => ['n1', 'n2'], lookUp, [lookUp]);
});

afterEach(() => jest.useRealTimers());

/** Returns the outcome after `ms`. */
async function check(dns: string[], address: string, ms: number): Promise<string> {
  let outcome = 'pending';
  const certificate = { altNames: { dns, ips: [] } } as unknown as Certificate;
  rule.check(certificate, address, (reason) => (outcome = reason ?? 'accepted'));
  await jest.advanceTimersByTimeAsync(ms);
  return outcome;
}

test('accepts a member without resolving the other names of its certificate', async () => {
  expect(await check(['a.example', 'n1', 'n2'], '10.0.0.2', 0)).toBe('accepted');
  await jest.advanceTimersByTimeAsync(1_000);
  expect(lookups).toEqual(['n1', 'n2']);
});

test('a silent name delays another by 100 ms, and only the first time', async () => {
  const names = ['a.example', 'b.example', 'gw'];
  expect(await check(names, '10.0.0.9', 200)).toBe('accepted');
  expect(await check(names, '10.0.0.9', 0)).toBe('accepted');
  expect(lookups).toEqual([...names, 'gw']);
});

test('never resolves the marker, and resolves a silent name once for all connections', async () => {
  const names = ['peer.conclave', 'a.example', 'n1'];
  expect(await check(names, '10.0.0.7', 1_000)).toBe('pending');
  expect(await check(names, '10.0.0.7', 10_000)).toContain('"10.0.0.7" does not match');
  expect(lookups).toEqual(['n1', 'a.example', '10.0.0.7', 'n1']);
});

test('does not accept an address that a name has lost', async () => {
  HOSTS['moved'] = ['10.0.0.5'];
  expect(await check(['moved'], '10.0.0.5', 0)).toBe('accepted');
  HOSTS['moved'] = ['10.0.0.6'];
  expect(await check(['moved'], '10.0.0.5', 10_000)).toContain('does not match');
});
