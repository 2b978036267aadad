import { parse } from 'yaml';
import { ROOT, readText } from '../../workspace/files.js';

const servicesOf = (file: string) => parse(readText(ROOT, file), { merge: true }).services;

test.each(['deploy/compose/base.yml', 'deploy/three-hosts/compose.yml'])(
  'in %s, conclavectl cannot save a file in a common directory that vanishes',
  (file) => {
    const { read_only, tmpfs, entrypoint, environment } = servicesOf(file).conclavectl;
    expect(read_only).toBe(true);
    expect(tmpfs.filter((one: string) => !one.endsWith(':ro'))).toEqual([
      `${environment.TMPDIR}:mode=1777`,
    ]);
    expect([...tmpfs, ...entrypoint].join()).toMatch(/\/data:ro|\/data is removed/);
    expect(['/tmp', '/var/tmp']).not.toContain(environment.TMPDIR);
  },
);

test('credentials are written only if setup accepts the name of the project', () => {
  expect(servicesOf('deploy/secure.yml').credentials.depends_on).toEqual({
    setup: { condition: 'service_completed_successfully' },
  });
});

test.each(['deploy/secure.yml', 'deploy/three-hosts/compose.yml'])(
  "in %s, a service that keeps running with the CA's key has no network",
  (file) => {
    const holders = Object.entries<{ restart?: string; volumes?: string[]; network_mode?: string }>(
      servicesOf(file),
    ).filter(
      ([, { restart, volumes }]) => restart && volumes?.some((one) => /^(\.|authority):/.test(one)),
    );
    expect(holders.map(([name, service]) => [name, service.network_mode])).toEqual([
      ['renewal', 'none'],
    ]);
  },
);

test('.env is the last file of variables, so the shell cannot override it', () => {
  expect(servicesOf('docker-compose.yml').node1.env_file.at(-1).path).toBe('.env');
});

test.each(['deploy/compose/base.yml', 'deploy/three-hosts/compose.yml'])(
  'in %s, a gateway may wait as long as a member may restore',
  (file) => {
    const { gateway, member } = servicesOf(file);
    expect(gateway.healthcheck.start_period).toBe(member.healthcheck.start_period);
  },
);

test('the peer network is trusted only while it is private and the gateways may lack certificates', () => {
  const trust = (file: string, member: string) =>
    servicesOf(file)[member].environment.CONCLAVE_PEER_NETWORK_TRUSTED;
  expect(trust('deploy/compose/base.yml', 'member')).toMatch(/:-true}$/);
  expect(trust('deploy/allow-plaintext.yml', 'node1')).toMatch(/:-true}$/);
  expect(trust('deploy/secure.yml', 'node1')).toMatch(/:-false}$/);
  expect(trust('deploy/three-hosts/compose.yml', 'member')).toBeUndefined();
  for (const number of [1, 2, 3, 4, 5]) {
    const { ports, networks } = servicesOf('docker-compose.yml')[`node${number}`];
    expect({ ports, networks }).toEqual({});
  }
});
