/**
 * Parses and validates `--initial-cluster`. It applies only at bootstrap, so the caller ignores
 * these errors if the member already has data.
 */

/** One member of the initial cluster. */
export interface InitialMember {
  readonly name: string;
  /** Sorted. */
  readonly peerURLs: readonly string[];
}

/** Parses `a=http://x:1,b=http://y:2`. A name is repeated for each of its URLs. */
export function parseInitialCluster(text: string, errors: string[]): InitialMember[] {
  const urls = new Map<string, string[]>();
  const seen = new Set<string>();
  for (const part of text.split(',').filter((p) => p.trim() !== '')) {
    const at = part.indexOf('=');
    const name = part.slice(0, at).trim();
    const url = part
      .slice(at + 1)
      .trim()
      .replace(/\/$/, '');
    if (at < 1 || url === '') {
      errors.push(
        `error setting up initial cluster: malformed entry "${part}" (expected name=url)`,
      );
      continue;
    }
    const error = peerUrlError(url);
    if (error !== null) errors.push(`error setting up initial cluster: ${error}`);
    if (seen.has(url)) {
      errors.push(`error setting up initial cluster: initial cluster ${text} has duplicate url`);
    }
    seen.add(url);
    const known = urls.get(name);
    if (known) known.push(url);
    else urls.set(name, [url]);
  }
  return [...urls].map(([name, list]) => ({ name, peerURLs: list.sort() }));
}

/** Returns etcd's error message if other members could not connect to the URL. */
export function peerUrlError(url: string): string | null {
  const [, scheme = '', rest = ''] = /^([a-z][a-z\d+.-]*):\/\/(.*)$/is.exec(url) ?? [];
  switch (scheme.toLowerCase()) {
    case 'unix':
    case 'unixs':
      return rest === '' ? `${url} does not include a socket path` : null;
    case 'http':
    case 'https':
      break;
    default:
      return `URL scheme must be http, https, unix, or unixs: ${url}`;
  }
  const slash = rest.indexOf('/');
  const host = slash < 0 ? rest : rest.slice(0, slash);
  if (!/^(\[[^\]]+\]|[^:[\]]+):\d{1,5}$/.test(host) || !URL.canParse(url)) {
    return `URL address does not have the form "host:port": ${url}`;
  }
  return slash < 0 ? null : `URL must not contain a path: ${url}`;
}

/** Checks only the name. The URLs are compared later, because that needs DNS. */
export function checkLocalName(
  name: string,
  initialCluster: readonly InitialMember[],
  errors: string[],
): void {
  if (initialCluster.some((member) => member.name === name)) return;
  errors.push(`couldn't find local name "${name}" in the initial cluster configuration`);
}
