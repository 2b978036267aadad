/** Reads and writes the file of `apply`. */
import { isUtf8 } from 'node:buffer';
import {
  type ByteString,
  encodeUtf8,
  escapeText,
  fileText,
  fromByteString,
  parseBytes,
  secretText,
  toByteString,
} from '@conclave/base';
import { nearest } from '@conclave/process';
import { QUOTA_PREFIX_BYTES_MAX } from '@conclave/wire';
import { Document, visit } from 'yaml';
import { describeFileError, failureText } from '../../shared/subcommand/errors.js';
import {
  ACCESS,
  type Declaration,
  PRIORITIES,
  type Permission,
  type Quota,
  ROOT,
  type User,
  prefixOf,
  prefixRange,
  rangeId,
} from './declaration.js';
import { FILE_BYTES_MAX, readYaml } from './read-yaml.js';

/** Each key is read with a request, and `import` is meant for more. */
export const KEYS_MAX = 10_000;
const ERRORS_MAX = 100;
/** bcrypt's limit. */
const PASSWORD_BYTES_MAX = 72;
/** An export that begins with this line omits passwords without `keepPassword`. */
const LEGACY_EXPORT_LINE =
  '# Passwords cannot be exported. Add passwordFile to each user who logs in with one.';

/** Returns the declaration, or all errors in it. `readFile` resolves the paths of password files. */
export function parseDeclaration(
  bytes: Uint8Array,
  readFile: (file: string) => Uint8Array,
): Declaration | string[] {
  const result = parse(bytes, readFile);
  if (typeof result === 'string') return [result];
  const { errors, declaration } = result;
  return errors.length > 0 ? [...errors, ...(declaration.warnings ?? [])] : declaration;
}

/** Returns the users' names, or a syntax error. An invalid field must not prevent a revocation. */
export function parseUserNames(bytes: Uint8Array): Set<string> | string {
  const result = parse(bytes, () => new Uint8Array(0));
  return typeof result === 'string' ? result : new Set(result.declaration.users?.keys());
}

function parse(
  bytes: Uint8Array,
  readFile: (file: string) => Uint8Array,
): { declaration: Declaration; errors: string[] } | string {
  if (bytes.length > FILE_BYTES_MAX) return 'the file exceeds 16 MiB';
  const file = fileText(bytes);
  if (!file.ok) return file.reason;
  let root, warnings;
  try {
    ({ root, warnings } = readYaml(file.text));
  } catch (error) {
    return failureText(error);
  }
  if (!(root instanceof Map))
    return ['the file must contain a mapping, such as "authentication: true"', ...warnings].join(
      '; ',
    );
  // As in a Compose file, such fields only hold anchors.
  for (const name of root.keys()) if (String(name).startsWith('x-')) root.delete(name);
  // An editor or a linter may have added comments or `---` above that line.
  const header = file.text.split(/^[^#\s-]/m, 1)[0] ?? '';
  const reader = new Reader(readFile, header.includes(LEGACY_EXPORT_LINE));
  const declaration = { ...reader.declaration(root), ...(warnings.length > 0 && { warnings }) };
  return { declaration, errors: reader.errors };
}

/** Each method records an error under `at`, the path in the file, and returns a placeholder. */
class Reader {
  readonly errors: string[] = [];
  readonly #readFile: (file: string) => Uint8Array;
  readonly #isLegacyExport: boolean;

  constructor(readFile: (file: string) => Uint8Array, isLegacyExport: boolean) {
    this.#readFile = readFile;
    this.#isLegacyExport = isLegacyExport;
  }

  declaration(root: unknown): Declaration {
    const all = this.#fields(root, '', ['authentication', 'roles', 'users', 'quotas', 'keys']);
    const section = <T>(
      name: keyof typeof all,
      isName: boolean,
      read: (value: unknown, at: string, key: string) => T,
    ): Map<string, T> | undefined =>
      isBlank(all[name])
        ? undefined
        : new Map(
            this.#entries(all[name], name).map(([given, value]) => {
              const at = `${name}.${escapeText(String(given))}`;
              const key = isName ? this.#text(given, at) : this.#bytes(given, at);
              if (key === '') this.#fail(name, 'an entry has an empty name');
              return [key, read(value, at, key)];
            }),
          );
    const declaration = {
      ...(this.#isLegacyExport && { isLegacyExport: true }),
      authentication:
        'authentication' in all ? this.#boolean(all.authentication, 'authentication') : undefined,
      roles: section('roles', true, (value, at) => this.#role(value, at)),
      users: section('users', true, (value, at, name) => this.#user(value, at, name)),
      quotas: section('quotas', false, (value, at, prefix) => this.#quota(value, at, prefix)),
      keys: section('keys', false, (value, at) => this.#bytes(value, at)),
    };
    if ((declaration.keys?.size ?? 0) > KEYS_MAX)
      this.#fail('keys', `at most ${KEYS_MAX} are allowed; use conclavectl import for more`);
    return declaration;
  }

  #role(value: unknown, at: string): Permission[] {
    const { permissions } = this.#fields(value, at, ['permissions']);
    const all = this.#list(permissions, `${at}.permissions`).map((one, i) =>
      this.#permission(one, `${at}.permissions[${i}]`),
    );
    const ranges = new Set(all.map(rangeId));
    if (ranges.size < all.length) this.#fail(at, 'a range is listed twice; use access: readwrite');
    return all;
  }

  #permission(value: unknown, at: string): Permission {
    const { prefix, key, rangeEnd, access } = this.#fields(value, at, [
      'prefix',
      'key',
      'rangeEnd',
      'access',
    ]);
    const type = { access: this.#oneOf(access, `${at}.access`, ACCESS) };
    if (prefix === null) this.#fail(`${at}.prefix`, 'has no value; for all keys, write prefix: ""');
    if (prefix !== undefined && key === undefined && rangeEnd === undefined)
      return { ...prefixRange(this.#bytes(prefix, `${at}.prefix`)), ...type };
    const range = {
      key: this.#bytes(key ?? '', `${at}.key`),
      rangeEnd: this.#bytes(rangeEnd ?? '', `${at}.rangeEnd`),
    };
    if (prefix !== undefined || range.key === '')
      this.#fail(at, 'set either prefix, or key and optionally rangeEnd');
    else if (range.rangeEnd > '\0' && range.rangeEnd <= range.key)
      this.#fail(at, 'rangeEnd must be greater than key');
    return { ...range, ...type };
  }

  #user(value: unknown, at: string, name: string): User {
    const { roles, passwordFile, keepPassword } = this.#fields(value, at, [
      'roles',
      'passwordFile',
      'keepPassword',
    ]);
    const listed = this.#list(roles, `${at}.roles`).map((role) => this.#text(role, `${at}.roles`));
    const password =
      passwordFile === undefined ? undefined : this.#password(passwordFile, `${at}.passwordFile`);
    const keeps = keepPassword ?? String(this.#isLegacyExport);
    return {
      roles: [...new Set(name === ROOT ? [ROOT, ...listed] : listed)],
      password,
      ...(this.#boolean(keeps, `${at}.keepPassword`) && { keepPassword: true }),
    };
  }

  #password(value: unknown, at: string): string {
    const file = this.#text(value, at);
    try {
      const secret = secretText(this.#readFile(file));
      if (!secret.ok) return this.#fail(at, secret.reason);
      const { length } = encodeUtf8(secret.text);
      if (length > 0 && length <= PASSWORD_BYTES_MAX) return secret.text;
      return this.#fail(
        at,
        `the password in ${file} must have 1 to ${PASSWORD_BYTES_MAX} bytes, got ${length}`,
      );
    } catch (error) {
      return this.#fail(at, describeFileError(error));
    }
  }

  #quota(value: unknown, at: string, prefix: ByteString): Quota {
    const { priority, ...limits } = this.#fields(value, at, [
      'bytes',
      'keys',
      'writesPerSecond',
      'priority',
    ]);
    if (prefix.length > QUOTA_PREFIX_BYTES_MAX)
      this.#fail(at, `the prefix must have at most ${QUOTA_PREFIX_BYTES_MAX} bytes`);
    const set = Object.entries(limits).filter(([, given]) => given !== undefined);
    const numbers = set.map(([name, given]): [string, number] => {
      const text = this.#text(given, `${at}.${name}`);
      const limit =
        name === 'bytes' ? parseBytes(text) : /^\d{1,15}$/.test(text) ? Number(text) : 0;
      const expected = name === 'bytes' ? 'a size such as 512MiB' : 'a positive integer';
      if (!limit) this.#fail(`${at}.${name}`, `must be ${expected}, got "${escapeText(text)}"`);
      return [name, limit ?? 0];
    });
    return {
      ...Object.fromEntries(numbers),
      ...(priority !== undefined && {
        priority: this.#oneOf(priority, `${at}.priority`, PRIORITIES),
      }),
    };
  }

  #fields<Name extends string>(
    value: unknown,
    at: string,
    names: readonly Name[],
  ): Partial<Record<Name, unknown>> {
    const known = this.#entries(value, at).filter(([given]) => {
      if (names.includes(given as Name)) return true;
      const meant = nearest(String(given), names);
      const advice =
        meant === null ? `the fields are ${names.join(', ')}` : `did you mean ${meant}?`;
      this.#fail(at, `unknown field "${escapeText(String(given))}"; ${advice}`);
      return false;
    });
    return Object.fromEntries(known) as Partial<Record<Name, unknown>>;
  }

  #entries(value: unknown, at: string): [unknown, unknown][] {
    if (value instanceof Map) return [...value];
    if (!isBlank(value)) this.#fail(at, 'must be a mapping');
    return [];
  }

  #list(value: unknown, at: string): unknown[] {
    if (Array.isArray(value)) return value;
    if (!isBlank(value)) this.#fail(at, 'must be a list');
    return [];
  }

  #oneOf<Name extends string>(
    value: unknown,
    at: string,
    choices: Readonly<Record<Name, number>>,
  ): Name {
    const names = Object.keys(choices);
    if (!names.includes(value as string))
      this.#fail(at, `must be one of ${names.join(', ')}, got ${JSON.stringify(value ?? '')}`);
    return value as Name;
  }

  #boolean(value: unknown, at: string): boolean {
    return this.#oneOf(value, at, { true: 0, false: 0 }) === 'true';
  }

  #text(value: unknown, at: string): string {
    if (value === undefined)
      return this.#fail(at, 'is null; if you mean the text, put quotes around it');
    if (typeof value === 'string' || value === null) return value ?? '';
    return this.#fail(at, 'must be text; put quotes around it');
  }

  #bytes(value: unknown, at: string): ByteString {
    return toByteString(value instanceof Uint8Array ? value : encodeUtf8(this.#text(value, at)));
  }

  #fail(at: string, problem: string): string {
    if (this.errors.length < ERRORS_MAX)
      this.errors.push(at === '' ? problem : `${at}: ${problem}`);
    return '?';
  }
}

function isBlank(value: unknown): boolean {
  return (value ?? '') === '';
}

/** `apply` reads the result as the same state. */
export function formatDeclaration({
  authentication,
  roles,
  users,
  quotas,
  keys,
}: {
  [K in Exclude<keyof Declaration, 'isLegacyExport' | 'warnings'>]: NonNullable<Declaration[K]>;
}): string {
  const scalar = (text: ByteString): string | Buffer => {
    const bytes = Buffer.from(fromByteString(text));
    return isUtf8(bytes) ? bytes.toString() : bytes;
  };
  const permission = (one: Permission): object => {
    const { key, rangeEnd, access } = one;
    const prefix = prefixOf(one);
    if (prefix !== null) return { prefix: scalar(prefix), access };
    return { key: scalar(key), ...(rangeEnd !== '' && { rangeEnd: scalar(rangeEnd) }), access };
  };
  const content = {
    authentication,
    roles: new Map([...roles].map(([name, all]) => [name, { permissions: all.map(permission) }])),
    users: new Map(
      [...users].map(([name, user]) => [
        name,
        { roles: user.roles, keepPassword: user.keepPassword },
      ]),
    ),
    quotas: new Map([...quotas].map(([prefix, quota]) => [scalar(prefix), quota])),
    keys: new Map([...keys].map(([key, value]) => [scalar(key), scalar(value)])),
  };
  const document = new Document(content, { customTags: ['binary'], aliasDuplicateObjects: false });
  // The library's other styles change some texts with control characters, or with white space at either end.
  visit(document, {
    Scalar(position, node) {
      if (typeof node.value !== 'string') return;
      const isSafe =
        position === 'key'
          ? /^[ -~]*$/.test(node.value)
          : !/^\s|[^\n -~]|\s\s$| $/.test(node.value);
      if (!isSafe) node.type = 'QUOTE_DOUBLE';
    },
  });
  document.commentBefore =
    ' Passwords cannot be exported. For a new cluster, replace keepPassword with passwordFile where a user needs one.';
  return document.toString({ lineWidth: 0, doubleQuotedAsJSON: true });
}
