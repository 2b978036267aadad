/** Reads and writes the file of `apply`. */
import { isUtf8 } from 'node:buffer';
import {
  type ByteString,
  decodeUtf8,
  encodeUtf8,
  escapeText,
  fileText,
  fromByteString,
  invisibleCharacterIn,
  parseBytes,
  secretFileError,
  secretText,
  toByteString,
} from '@conclave/base';
import { nearest } from '@conclave/process';
import { SETTING_FILE_BYTES_MAX } from '@conclave/sockets';
import { QUOTA_PREFIX_BYTES_MAX } from '@conclave/wire';
import { Document, visit } from 'yaml';
import { failureText } from '../../shared/subcommand/errors.js';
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
import { readYaml } from './read-yaml.js';

/** Each key is read with a request, and `import` is meant for more. */
export const KEYS_MAX = 10_000;
const ERRORS_MAX = 100;
/** bcrypt's limit. */
const PASSWORD_BYTES_MAX = 72;
const EXPORT_LINE = ' Passwords cannot be exported.';
/** An export that begins with this line omits passwords without `keepPassword`. */
const LEGACY_EXPORT_LINE = `${EXPORT_LINE} Add passwordFile to each user who logs in with one.`;

/** Returns the declaration, or all errors in it. `readFile` resolves the paths of password files. */
export function parseDeclaration(
  bytes: Uint8Array,
  readFile: (file: string) => Uint8Array,
): Declaration | string[] {
  const result = parse(bytes, readFile);
  if (typeof result === 'string') return [result];
  const { errors, declaration } = result;
  return errors.length > 0 ? errors : declaration;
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
  // Standard input and exports do not come from `readSettingFile`.
  if (bytes.length > SETTING_FILE_BYTES_MAX) return 'the file exceeds 16 MiB';
  const file = fileText(bytes);
  if (!file.ok) return file.reason;
  let root;
  try {
    root = readYaml(file.text);
  } catch (error) {
    return failureText(error);
  }
  if (!(root instanceof Map))
    return 'the file must contain a mapping, such as "authentication: true"';
  // As in a Compose file, such fields only hold anchors.
  for (const name of root.keys()) if (String(name).startsWith('x-')) root.delete(name);
  // An editor or a linter may have added comments or `---` above that line.
  const header = file.text.split(/^[^#\s-]/m, 1)[0] ?? '';
  const reader = new Reader(readFile, header);
  return { declaration: reader.declaration(root), errors: reader.errors };
}

/** Each method records an error under `at`, the path in the file, and returns a placeholder. */
class Reader {
  readonly errors: string[] = [];
  readonly #readFile: (file: string) => Uint8Array;
  /** The comments at the start of the file. */
  readonly #header: string;

  constructor(readFile: (file: string) => Uint8Array, header: string) {
    this.#readFile = readFile;
    this.#header = header;
  }

  declaration(root: unknown): Declaration {
    const all = this.#fields(root, '', ['authentication', 'roles', 'users', 'quotas', 'keys']);
    const section = <T>(
      field: keyof typeof all,
      readKey: (value: unknown, at: string) => string,
      read: (value: unknown, at: string, entry: string) => T,
    ): Map<string, T> | undefined =>
      isBlank(all[field])
        ? undefined
        : new Map(
            this.#entries(all[field], field).map(([given, value]) => {
              const at = `${field}.${escapeText(String(given))}`;
              const entry = readKey(given, at);
              if (entry === '') this.#fail(field, 'an entry has an empty name');
              return [entry, read(value, at, entry)];
            }),
          );
    const [name, key] = [this.#name.bind(this), this.#key.bind(this)];
    // The keys of an export are data that the cluster has, so none is a typing error.
    const dataKey = this.#header.includes(EXPORT_LINE) ? this.#bytes.bind(this) : key;
    const declaration = {
      ...('users' in all && isBlank(all.users) && { hasBlankUsers: true as const }),
      authentication:
        'authentication' in all ? this.#boolean(all.authentication, 'authentication') : undefined,
      roles: section('roles', name, (value, at) => this.#role(value, at)),
      users: section('users', name, (value, at, user) => this.#user(value, at, user)),
      quotas: section('quotas', key, (value, at, prefix) => this.#quota(value, at, prefix)),
      keys: section('keys', dataKey, (value, at) => this.#bytes(value, at)),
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
      return { ...prefixRange(this.#key(prefix, `${at}.prefix`)), ...type };
    const range = {
      key: this.#key(key ?? '', `${at}.key`),
      rangeEnd: this.#key(rangeEnd ?? '', `${at}.rangeEnd`),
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
    const listed = this.#list(roles, `${at}.roles`).map((role) => this.#name(role, `${at}.roles`));
    const password =
      passwordFile === undefined ? undefined : this.#password(passwordFile, `${at}.passwordFile`);
    const keeps = keepPassword ?? (this.#header.includes(LEGACY_EXPORT_LINE) ? 'true' : undefined);
    return {
      roles: [...new Set(name === ROOT ? [ROOT, ...listed] : listed)],
      password,
      ...(keeps !== undefined && { keepPassword: this.#boolean(keeps, `${at}.keepPassword`) }),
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
      return this.#fail(at, secretFileError(error));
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
      // Any other text may be a password, as in `{ password:secret }`.
      const shown = meant !== null || given === 'password';
      const field = shown && /^[A-Za-z_-]+$/.test(String(given)) ? ` "${String(given)}"` : '';
      this.#fail(at, `unknown field${field}; ${advice}`);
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

  /** A key or a prefix. An invisible character would silently make it another one. */
  #key(value: unknown, at: string): ByteString {
    const invisible = typeof value === 'string' && invisibleCharacterIn(value);
    if (invisible)
      this.#fail(
        at,
        `"${escapeText(value)}" has the invisible character ${invisible}; delete it, or if it is intended, write !!binary ${Buffer.from(value).toString('base64')}`,
      );
    return this.#bytes(value, at);
  }

  /** The name of a user or a role. */
  #name(value: unknown, at: string): string {
    return decodeUtf8(fromByteString(this.#key(value, at)));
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
  [K in Exclude<keyof Declaration, 'hasBlankUsers'>]: NonNullable<Declaration[K]>;
}): string {
  const scalar = (text: ByteString): string | Buffer => {
    const bytes = Buffer.from(fromByteString(text));
    return isUtf8(bytes) ? bytes.toString() : bytes;
  };
  const visible = (text: string | Buffer): string | Buffer =>
    typeof text === 'string' && invisibleCharacterIn(text) ? Buffer.from(text) : text;
  const name = (text: ByteString): string | Buffer => visible(scalar(text));
  const permission = (one: Permission): object => {
    const { key, rangeEnd, access } = one;
    const prefix = prefixOf(one);
    if (prefix !== null) return { prefix: name(prefix), access };
    return { key: name(key), ...(rangeEnd !== '' && { rangeEnd: name(rangeEnd) }), access };
  };
  const content = {
    authentication,
    roles: new Map(
      [...roles].map(([role, all]) => [visible(role), { permissions: all.map(permission) }]),
    ),
    users: new Map(
      [...users].map(([id, user]) => [
        visible(id),
        { roles: user.roles.map(visible), keepPassword: user.keepPassword },
      ]),
    ),
    quotas: new Map([...quotas].map(([prefix, quota]) => [name(prefix), quota])),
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
  document.commentBefore = `${EXPORT_LINE} For a new cluster, replace keepPassword with passwordFile where a user needs one.`;
  return document.toString({ lineWidth: 0, doubleQuotedAsJSON: true });
}
