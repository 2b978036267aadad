/** Reads what a host of release 0.5.0 stored after one revocation. Never regenerate the saved data. */
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { PUBLISHED_LISTS_KEY, signedSerials } from '@conclave/certs';
import { createAuthority } from '../certs/certificate-directory.js';
import { credentialSerials, issuedSerials } from '../certs/issued-serials.js';
import { readCredentialRecords, writeCredentialRecord } from './host-state.js';
import { installRevocations } from './revocations.js';
import { TestHost } from './testing/test-host.js';

const SAVED: { savedAtMs: number; files: Record<string, string>; keys: Record<string, string> } =
  JSON.parse(fs.readFileSync(path.join(__dirname, 'testdata/host-0.5.0.json'), 'utf8'));
const REVOKED = '47f0fbd9917c51864513a9ac0f12b8c6';
const GRANTED = '46f8e8268647efe8285fab218e59f484';

let host: TestHost;
const setDay = (day: number) =>
  jest.spyOn(Date, 'now').mockReturnValue(SAVED.savedAtMs + day * 86_400_000);

beforeEach(() => {
  setDay(0);
  host = new TestHost(fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-saved-')));
  for (const [name, text] of Object.entries(SAVED.files)) {
    fs.mkdirSync(host.at(name, '..'), { recursive: true });
    fs.writeFileSync(host.at(name), text);
  }
});
afterEach(() => {
  jest.restoreAllMocks();
  fs.rmSync(host.directory, { recursive: true });
});

test('issued.jsonl lists a replaced certificate until it expires, and credentials forever', () => {
  const serials = (user: string) => issuedSerials(host.paths.pki, user, new Set());
  expect(serials('ann')).toEqual(['49752846a0f314ba2f62c89012ce39b5']);
  setDay(366);
  expect([serials('ann'), serials('app')]).toEqual([[], [REVOKED, GRANTED]]);
});

test('another host derives the saved serial numbers', () => {
  expect(credentialSerials('app', new Set())).toEqual([REVOKED]);
  expect(credentialSerials('app', new Set([REVOKED]))).toEqual([REVOKED, GRANTED]);
});

test("the key and a volume's list each preserve the revocation", async () => {
  setDay(800);
  const [pki, volumes] = [host.paths.pki, [host.at('volumes/access/pki')]];
  const published = SAVED.keys[PUBLISHED_LISTS_KEY] ?? '';
  expect(await signedSerials(published, host.read('project/pki/ca.crt'))).toEqual([REVOKED]);
  expect(await signedSerials(published, (await createAuthority()).certificate)).toEqual([]);
  expect(await installRevocations(pki, volumes)).toEqual(new Set([REVOKED]));
});

test('doctor reads host-state, and a new record replaces the saved one', async () => {
  const { state } = host.paths;
  expect((await host.findings('host-service-failing')).join()).toMatch(/renewal.*it is stopped/);
  setDay(300);
  expect(await host.findings('certificate-ends')).toEqual([
    'the certificate of app in app-credentials expires in 65 days',
  ]);
  expect(readCredentialRecords(state)).toMatchObject([{ isRenewed: true }]);
  const record = { location: 'app-credentials', certificate: '', isRenewed: true };
  writeCredentialRecord(state, record);
  expect(readCredentialRecords(state)).toEqual([record]);
});
