import { Resolver } from 'node:dns/promises';
import fs from 'node:fs/promises';
import { resolveSrv, searchNames } from './resolve-srv.js';

const POD = 'nameserver 127.0.0.1\nsearch ns.test test.\noptions timeout:1 ndots:3\n';

test.each([
  ['_s._tcp.kv', POD, ['_s._tcp.kv.ns.test', '_s._tcp.kv.test', '_s._tcp.kv']],
  ['_s._tcp.kv.a', POD, ['_s._tcp.kv.a', '_s._tcp.kv.a.ns.test', '_s._tcp.kv.a.test']],
  ['_s._tcp.kv.', POD, ['_s._tcp.kv.']],
  ['_s._tcp.kv', 'search a\ndomain b # c\n; search d', ['_s._tcp.kv', '_s._tcp.kv.b']],
  ['_s._tcp.kv', 'search .', ['_s._tcp.kv']],
  ['_s._tcp.kv', '', ['_s._tcp.kv']],
])('the candidates for %s with %j', (name, resolvConf, names) => {
  expect(searchNames(name, resolvConf)).toEqual(names);
});

describe('resolveSrv', () => {
  afterEach(() => jest.restoreAllMocks());

  /** `zone` has 'OK' or an error code for each name. Returns the name that matched, or the code. */
  function resolve(zone: Readonly<Record<string, string>>): Promise<string | undefined> {
    jest.spyOn(fs, 'readFile').mockResolvedValue(POD);
    jest.spyOn(Resolver.prototype, 'resolveSrv').mockImplementation(async (name) => {
      const code = zone[name] ?? 'ENOTFOUND';
      if (code !== 'OK') throw Object.assign(new Error(code), { code });
      return [{ name, port: 1, priority: 0, weight: 0 }];
    });
    return resolveSrv('kv', {}).then(
      ([record]) => record?.name,
      ({ code }) => code,
    );
  }

  test.each([
    [{ 'kv.test': 'OK', kv: 'OK' }, 'kv.test'],
    [{ 'kv.ns.test': 'EREFUSED', 'kv.test': 'OK' }, 'kv.test'],
    [{ 'kv.ns.test': 'ETIMEOUT', 'kv.test': 'OK' }, 'ETIMEOUT'],
    [{ 'kv.ns.test': 'ESERVFAIL', kv: 'OK' }, 'kv'],
    [{}, 'ENOTFOUND'],
  ])('%j results in %s', async (zone, result) => {
    expect(await resolve(zone)).toBe(result);
  });
});
