/** Checks the certificates of members, and of the gateways that are connected to them. */
import { escapeText } from '@conclave/base';
import { RENEW_CERTIFICATES } from './advice/actions.js';
import { type ClusterFacts, type Finding, memberDisplayName } from './facts.js';
import type { SeriesName } from './metrics-text.js';
import { plural } from './wording.js';

const DAY_MS = 86_400_000;
const CERTIFICATE_DAYS = 14;

/** By the `cause` of the metric, most serious first. */
const GATEWAY_ERRORS: Readonly<Record<string, Pick<Finding, 'level' | 'what' | 'why'>>> = {
  unusable: {
    level: 'trouble',
    what: 'cannot load its TLS files',
    why: 'its new connections fail; its log names the file',
  },
  untrusted: {
    level: 'trouble',
    what: 'has a certificate that a member does not trust',
    why: 'it cannot connect to that member again, and clients with the same CAs reject it',
  },
  'ca-missing': {
    level: 'warning',
    what: "lacks the members' new CA",
    why: 'it rejects clients that have a certificate from that CA',
  },
  'revocations-missing': {
    level: 'warning',
    what: "does not use the members' revocation list",
    why: 'it accepts revoked certificates',
  },
};

export function checkCertificates({ members, nowMs }: ClusterFacts): readonly Finding[] {
  const samplesOf = (name: SeriesName) =>
    members.flatMap(({ metrics }) => metrics?.all(name) ?? []);
  const expiries = samplesOf('conclave_server_gateway_certificate_expiry_seconds');
  const errors = samplesOf('conclave_server_gateway_tls_error');
  const gateways = new Set([...expiries, ...errors].map(({ labels }) => labels['gateway'] ?? ''));
  return [
    ...members.flatMap((one) => {
      const reported = one.metrics?.all('conclave_tls_certificate_expiry_seconds') ?? [];
      const ends = [one.certificateEndMs ?? 0, ...reported.map(({ value }) => value * 1_000)];
      return checkExpiry(memberDisplayName(one), ends, nowMs);
    }),
    ...[...gateways].flatMap((gateway) => {
      const own = (all: typeof errors) => all.filter(({ labels }) => labels['gateway'] === gateway);
      const name = `gateway ${escapeText(gateway)}`;
      const ends = own(expiries).map(({ value }) => value * 1_000);
      const causes = own(errors).map(({ labels }) => labels['cause'] ?? '');
      return [...checkExpiry(name, ends, nowMs), ...checkGatewayFiles(name, causes)];
    }),
  ];
}

/** A time of 0 is unknown. */
function checkExpiry(name: string, endsMs: readonly number[], nowMs: number): Finding[] {
  const days = Math.floor((Math.min(...endsMs.filter((ms) => ms > 0)) - nowMs) / DAY_MS);
  if (days >= CERTIFICATE_DAYS) return [];
  const isExpired = days < 0;
  return [
    {
      level: isExpired ? 'trouble' : 'warning',
      code: 'certificate-ends',
      what: `${name}: a TLS certificate ${isExpired ? 'has expired' : `expires in ${days === 0 ? 'less than a day' : plural(days, 'day')}`}`,
      why: "clients and peers reject an expired certificate; if this remains after a renewal, it is the CA's, which must be rotated",
      cure: RENEW_CERTIFICATES,
    },
  ];
}

function checkGatewayFiles(name: string, causes: readonly string[]): Finding[] {
  const error = Object.entries(GATEWAY_ERRORS).find(([cause]) => causes.includes(cause))?.[1];
  if (error === undefined) return [];
  const cure =
    'install the current certificates, CAs and revocation list on every gateway and member, and restart a gateway after its first revocation list (see docs/guides/operators/security.md)';
  return [{ ...error, code: 'gateway-tls', what: `${name} ${error.what}`, cure }];
}
