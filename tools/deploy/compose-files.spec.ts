import { parse } from 'yaml';
import { ROOT, readText } from '../workspace/files.js';

const servicesOf = (file: string) => parse(readText(ROOT, file), { merge: true }).services;

test.each(['docker-compose.yml', 'deploy/three-hosts/compose.yml'])(
  'in %s, conclavectl cannot save a file in a common directory that vanishes',
  (file) => {
    const { read_only, tmpfs, environment } = servicesOf(file).conclavectl;
    expect(read_only).toBe(true);
    expect(tmpfs).toEqual(['/data:ro', `${environment.TMPDIR}:mode=1777`]);
    expect(['/tmp', '/var/tmp']).not.toContain(environment.TMPDIR);
  },
);

test('credentials are written only if setup accepts the name of the project', () => {
  expect(servicesOf('deploy/secure.yml').credentials.depends_on).toEqual({
    setup: { condition: 'service_completed_successfully' },
  });
});
