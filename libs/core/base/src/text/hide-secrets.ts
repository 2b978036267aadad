/** Removes secrets from logs and error messages. */
const URL_CREDENTIALS = /:\/\/[^/\s]*@/g;
/** A key that was given instead of its path. The end marker may have been cut off. */
const PRIVATE_KEY = /(-----BEGIN [A-Z ]{0,32}PRIVATE KEY-----).*?(-----END [A-Z ]{0,48}-----|$)/gs;
/** An `@` in the path of a URL, such as `unix:///run/etcd@1.sock`, follows no credentials. */
const PATH = /^[\w.-]*\//;
/** With these schemes, a `/` before an `@` is more likely part of a token in base64. */
const NETWORK_SCHEME = /(?:https?|nats|tls)$/i;

/**
 * Removes the credentials of URLs, and private keys. `inputs` are the values that `text` may quote. They
 * reveal the credentials of a malformed URL, which may lack a scheme, or may have been split at a comma.
 */
export function hideSecrets(text: string, inputs: Iterable<string> = []): string {
  let hidden = text;
  for (const input of inputs) {
    for (const [secret, mask] of secretsIn(input)) {
      hidden = hidden
        .replaceAll(secret, mask)
        .replaceAll(JSON.stringify(secret).slice(1, -1), mask);
    }
  }
  if (hidden.includes('@')) hidden = hidden.replace(URL_CREDENTIALS, '://...@');
  return hidden.includes('-----') ? hidden.replace(PRIVATE_KEY, '$1...') : hidden;
}

function* secretsIn(input: string): Generator<readonly [secret: string, mask: string]> {
  if (!input.includes('@')) return;
  const parts = input.replace(/^--?[\w-]+=/, '').split('://');
  for (const [i, part] of parts.entries()) {
    const credentials = part.slice(0, part.lastIndexOf('@') + 1);
    if (credentials.length < 2) continue;
    if (PATH.test(part) && !NETWORK_SCHEME.test(parts[i - 1] ?? '')) continue;
    // Without a scheme or a port, a name such as `etcd@host` is not a secret.
    if (i === 0 && !credentials.includes(':') && !/:\d+$/.test(part)) continue;
    yield [credentials, '...@'];
    const items = credentials.split(',').map((item) => item.trim());
    const first = items.findIndex((item) => item.includes(':'));
    for (const item of items.slice(Math.max(first, 0))) {
      if (item.length > 1) yield [item, item.endsWith('@') ? '...@' : '...'];
    }
  }
}

/** Describes why a secret's file cannot be read. It omits the name, which may be the secret itself. */
export function secretFileError(error: unknown): string {
  const reason = (error as Error).message.replace(/, \w+ '.*/s, '');
  return `${reason}; the value must be the path of a readable file`;
}

const YAML_ERRORS: Readonly<Record<string, string>> = {
  BAD_ALIAS: 'an alias is undefined or expands too far; quote a value that starts with *',
  BAD_DQ_ESCAPE: 'invalid escape sequence; use single quotes around a value with a backslash',
  BAD_INDENT: 'invalid indentation, or a bracket that is not closed',
  BLOCK_AS_IMPLICIT_KEY:
    'unexpected key; check the indentation, and quote a value that contains ": "',
  MISSING_CHAR: 'a quote, bracket, comma, colon or space is missing',
  MULTILINE_IMPLICIT_KEY: 'a key must be followed by a colon and a space on the same line',
  TAB_AS_INDENT: 'tabs are not allowed as indentation',
};

/** Replaces the messages of the YAML parser, which quote the file. `code` is that of its error. */
export function describeYamlError(code: string): string {
  return YAML_ERRORS[code] ?? 'invalid YAML; quote a value that starts with a special character';
}
