/**
 * Generates random v2 requests from a seed. Few keys are used so that requests conflict. Parameters
 * appear in both the query and the body, and some are invalid.
 */
import type { Random } from '@conclave/base';
import type { HttpRequestSpec } from '../clients/json-client.js';

const FORM = 'application/x-www-form-urlencoded';
/**
 * No name is a prefix of another, because etcd's history scan matches a deletion of `/a` to `/ab`.
 */
const NAMES = ['a', 'b', 'c', 'd', '_h', 'é', '<x>', 'y z'] as const;
const VALUES = ['', '1', '2', 'a b', '<&>', '"\\', 'ü\u2028', 'line\nend'] as const;
const BOOLEANS = ['true', 'false', '1', '0', 'T', 'f'] as const;
const FIELDS = [
  'value',
  'ttl',
  'dir',
  'prevExist',
  'prevValue',
  'prevIndex',
  'recursive',
  'sorted',
  'quorum',
  'wait',
  'waitIndex',
  'stream',
  'refresh',
  'noValueOnSuccess',
] as const;
const ODD = [
  '',
  'x',
  '-1',
  '+5',
  'TRUE',
  'yes',
  '1.5',
  '18446744073709551616',
  '00100000',
  ';',
] as const;
/** Long enough that nothing expires while a test runs. */
const TTLS = ['100000', '200000', ''] as const;

type Fields = [name: string, value: string][];

export class V2Requests {
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  path(): string {
    const random = this.#random;
    if (random.chance(0.02)) return '/v2/keys';
    const parts = Array.from({ length: 1 + random.below(3) }, () => {
      // Prefer the first three names.
      return encodeURIComponent(random.pick(NAMES.slice(0, random.chance(0.8) ? 3 : NAMES.length)));
    });
    return `/v2/keys/${parts.join('/')}${random.chance(0.05) ? '/' : ''}`;
  }

  /** `index` is the store's current index. */
  next(index: number): HttpRequestSpec {
    const random = this.#random;
    const method = random.pick([
      'PUT',
      'PUT',
      'PUT',
      'PUT',
      'GET',
      'GET',
      'DELETE',
      'POST',
      'HEAD',
    ]);
    const fields = this.#fields(method, index);
    if (random.chance(0.04)) {
      const [name, value] = [random.pick(FIELDS), random.pick(ODD)];
      // Valid wait requests come only from `wait`.
      if (name !== 'wait' || value !== 'TRUE') fields.push([name, value]);
    }
    if (random.chance(0.005)) return { method: 'PATCH', path: this.path() };
    return this.#buildRequest(method, fields);
  }

  #buildRequest(method: string, fields: Fields): HttpRequestSpec {
    const random = this.#random;
    const hasBody = (method === 'PUT' || method === 'POST') && random.chance(0.8);
    const inBody = hasBody ? fields.filter(() => random.chance(0.8)) : [];
    const inQuery = fields.filter((field) => !inBody.includes(field));
    const query = encoded(inQuery);
    const path = `${this.path()}${query === '' ? '' : `?${query}`}`;
    if (!hasBody) return { method, path, body: '' };
    const type = random.chance(0.98)
      ? FORM
      : random.pick(['text/plain', `${FORM}; q`, 'x', '/', 'a/b/c']);
    return { method, path, body: encoded(inBody), headers: { 'content-type': type } };
  }

  #fields(method: string, index: number): Fields {
    const random = this.#random;
    const fields: Fields = [];
    const maybe = (chance: number, name: string, value: string): void => {
      if (random.chance(chance)) fields.push([name, value]);
    };
    const flag = (): string => random.pick(BOOLEANS);
    if (method === 'GET' || method === 'HEAD') {
      maybe(0.4, 'recursive', flag());
      maybe(0.4, 'sorted', flag());
      maybe(0.2, 'quorum', flag());
      return fields;
    }
    if (method === 'DELETE') {
      maybe(0.4, 'recursive', flag());
      maybe(0.4, 'dir', flag());
    } else {
      const isDirectory = random.chance(0.15);
      if (isDirectory) fields.push(['dir', 'true']);
      maybe(isDirectory ? 0.1 : 0.9, 'value', random.pick(VALUES));
      maybe(0.2, 'ttl', random.pick(TTLS));
      maybe(0.35, 'prevExist', flag());
      maybe(0.08, 'refresh', flag());
      maybe(0.1, 'noValueOnSuccess', flag());
    }
    maybe(0.12, 'prevValue', random.pick(VALUES));
    maybe(0.12, 'prevIndex', String(Math.max(0, index - random.below(12))));
    return fields;
  }

  /** Returns a wait request. Its `waitIndex` is sometimes older than the retained history. */
  wait(index: number): HttpRequestSpec {
    const random = this.#random;
    const isRecursive = random.chance(0.6);
    const isStream = random.chance(0.3);
    const when = isStream ? 0 : random.below(5);
    const back = random.below(random.chance(0.5) ? 30 : 1_200);
    const since =
      when === 0 ? '' : when === 1 ? index + 1 + random.below(4) : Math.max(1, index - back);
    const query = `wait=true&recursive=${isRecursive}&stream=${isStream}`;
    const path = `${this.path()}?${query}${since === '' ? '' : `&waitIndex=${since}`}`;
    return { method: 'GET', path, body: '' };
  }
}

function encoded(fields: Fields): string {
  return fields
    .map(([name, value]) => `${name}=${value === ';' ? value : encodeURIComponent(value)}`)
    .join('&');
}
