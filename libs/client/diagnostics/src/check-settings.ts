/**
 * Finds the security settings that a server of the previous release ignores, and with which this release
 * refuses to start. Variables and configuration files are visible only by their effect on the metrics.
 */
import { escapeText } from '@conclave/base';
import { restart } from './advice/actions.js';
import { type ClusterFacts, type Finding, type MemberFacts, memberDisplayName } from './facts.js';
import type { MetricsText } from './metrics-text.js';
import { usesTls } from './url-schemes.js';

const PORTS = [
  { port: 'clients', kind: 'client', ca: '--trusted-ca-file', urls: 'clientURLs' },
  { port: 'peers', kind: 'peer', ca: '--peer-trusted-ca-file', urls: 'peerURLs' },
] as const;
/** The security flags of the previous release. */
const SECURITY_FLAG =
  /cert-(auth|allowed)|(cert|key|ca|crl|password)-file|auto-tls|cipher-suites|tls-min/;

/** Only the previous release has this metric. */
export function acceptsIgnoredSettings(metrics: MetricsText | null): boolean {
  return (metrics?.all('conclave_tls_trusts_host_store').length ?? 0) > 0;
}

export function checkSettings({ members, gateways = [] }: ClusterFacts): readonly Finding[] {
  return [
    ...members.filter(({ metrics }) => acceptsIgnoredSettings(metrics)).flatMap(checkMember),
    ...gateways.flatMap(({ url, metrics }) =>
      checkTrust(`the gateway at ${escapeText(url)}`, metrics),
    ),
  ];
}

function ignored(what: string, remedy: string): Finding {
  return {
    level: 'warning',
    code: 'setting-ignored',
    what,
    why: 'the setting does not protect the server, and after the upgrade, the server refuses to start with it',
    cure: restart(`${remedy}; then run the new release with --dry-run, which checks all settings`),
  };
}

function checkTrust(name: string, metrics: MetricsText | null): Finding[] {
  return PORTS.filter(
    ({ port }) => metrics?.value('conclave_tls_trusts_host_store', { port }) === 1,
  ).map(({ kind, ca }) =>
    ignored(
      `${name} accepts ${kind} certificates of any CA that its host trusts`,
      `set ${ca} to the certificate of the CA that issues your ${kind} certificates`,
    ),
  );
}

function checkMember(one: MemberFacts): Finding[] {
  const { member, metrics, commandLine = [] } = one;
  const name = memberDisplayName(one);
  const findings = checkTrust(name, metrics);
  const flags = commandLine.flatMap(
    (arg) => /^--?([a-z-]+)(?:=(?!false$).+)?$/.exec(arg)?.[1] ?? [],
  );
  const hasFile = flags.includes('config-file');
  for (const { port, kind, urls } of PORTS) {
    const isOn = (metric: 'client_cert_auth' | 'accepts_plaintext'): boolean =>
      metrics?.value(`conclave_tls_${metric}`, { port }) === 1;
    const asks =
      isOn('client_cert_auth') ||
      (!hasFile && flags.includes(`${kind === 'peer' ? 'peer-' : ''}client-cert-auth`));
    if (!asks || isOn('accepts_plaintext') || member[urls].some(usesTls)) continue;
    findings.push(
      ignored(
        `${name} is set to require ${kind} certificates, but advertises no https ${kind} URL`,
        `add an https URL to --listen-${kind}-urls, or remove the ${kind} TLS settings`,
      ),
    );
  }
  const beside = hasFile ? flags.filter((flag) => SECURITY_FLAG.test(flag)) : [];
  if (beside.length > 0) {
    const list = beside.map((flag) => `--${flag}`).join(', ');
    findings.push(
      ignored(
        `${name} ignores ${list} beside --config-file`,
        'move these settings into the file, unless it has them',
      ),
    );
  }
  if (!hasFile && flags.includes('backup-key-file') && flags.includes('backup-dir')) {
    findings.push(
      ignored(
        `${name} has --backup-key-file, but the files in its --backup-dir are not encrypted`,
        'remove --backup-dir, and use --backup-url, whose backup is encrypted',
      ),
    );
  }
  return findings;
}
