/** Returns etcd's error text if `text` is not a valid listen or advertise URL, or null. */
export function memberUrlError(text: string): string | null {
  const match = /^([a-z]+):\/\/([^/?#]*)(.*)$/i.exec(text.trim());
  if (!match || !['http', 'https', 'unix', 'unixs'].includes((match[1] as string).toLowerCase())) {
    return `URL scheme must be http, https, unix, or unixs: ${text}`;
  }
  const [, scheme, host, path] = match as unknown as [string, string, string, string];
  if (scheme.startsWith('unix')) return null;
  if (!/^(\[[^\]]+\]|[^:]*):\d+$/.test(host)) {
    return `URL address does not have the form "host:port": ${text}`;
  }
  if (path !== '' && path !== '/') return `URL must not contain a path: ${text}`;
  return null;
}
