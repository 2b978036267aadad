import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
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

test('PUBLISH_ADDRESS does not publish the discovery service', () => {
  expect(servicesOf('docker-compose.yml').discovery.ports).toEqual([
    expect.stringMatching(/^\$\{DISCOVERY_PUBLISH_ADDRESS:-127\.0\.0\.1\}:/),
  ]);
});

const RANDOM_TOKEN = '0123456789abcdef'.repeat(2);
const PUBLISHED = { DISCOVERY_PUBLISH_ADDRESS: '0.0.0.0', IS_SECURE: 'true' };

test.each([
  [{}, /^set up\n$/],
  [{ DISCOVERY_PUBLISH_ADDRESS: '[::1]' }, /^set up\n$/],
  [{ ...PUBLISHED, GENERATED: RANDOM_TOKEN }, /^set up\n$/],
  [{ ...PUBLISHED, TOKEN: RANDOM_TOKEN }, /^set up\n$/],
  [{ ...PUBLISHED, IS_SECURE: '', PUBLISH_WITHOUT_AUTH: 'true' }, /^Error: .*without TLS/],
  [{ ...PUBLISHED, IS_SECURE: 'optional' }, /^Error: .*without TLS/],
  [PUBLISHED, /Error: .*set CONCLAVE_TOKEN/],
  [{ ...PUBLISHED, GENERATED: RANDOM_TOKEN, TOKEN: 'prod' }, /Error: .*set CONCLAVE_TOKEN/],
])('setup publishes discovery only with TLS and a random token: %j', (variables, expected) => {
  const [shell, flags, script] = servicesOf('deploy/compose/base.yml').setup.command;
  const directory = mkdtempSync(join(tmpdir(), 'conclave-setup-'));
  // The command is a file, because `exec` does not run a function.
  const stub = `
    echo 'echo set up; test -z "$GENERATED" || echo "$GENERATED" > token' > conclavectl
    chmod +x conclavectl
    exec 2>&1`;
  const defaults = {
    PATH: `.:/usr/bin:/bin`,
    TOKEN: 'conclave-compose',
    STACK_TOKEN_FILE: 'token',
  };
  const { stdout, status } = spawnSync(shell, [flags, `${stub}\n${script.replaceAll('$$', '$')}`], {
    cwd: directory,
    env: { ...defaults, ...variables },
    encoding: 'utf8',
  });
  rmSync(directory, { recursive: true });
  expect(stdout).toMatch(expected);
  expect(status).toBe(stdout.includes('Error') ? 1 : 0);
});
