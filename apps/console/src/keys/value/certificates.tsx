/** Shows the subject, issuer and expiry of each certificate in a value. */
import type { VNode } from 'preact';
import { Facts, Tag, type Tone } from '../../components/layout.js';
import { countOf, timeText } from '../../format/units.js';
import { type ParsedCertificate, parseCertificates } from './certificate.js';

const DAY_MS = 86_400_000;
const SOON_DAYS = 30;

export function Certificates({ text }: { readonly text: string }): VNode {
  return (
    <ol class="certificates">
      {parseCertificates(text).map((one, at) => (
        <li key={at}>
          {one === null ? (
            <p class="muted">This certificate could not be parsed.</p>
          ) : (
            <CertificateDetails of={one} />
          )}
        </li>
      ))}
    </ol>
  );
}

function CertificateDetails({ of: one }: { readonly of: ParsedCertificate }): VNode {
  const [tone, left] = validityStatus(one, Date.now());
  const isSelfSigned = one.issuer === one.subject;
  return (
    <Facts
      of={[
        ['Subject', one.subject],
        ...(one.names.length === 0 ? [] : [['Alternative names', one.names.join(', ')] as const]),
        ['Issuer', isSelfSigned ? 'Self-signed' : one.issuer],
        [
          'Expires',
          <>
            {timeText(one.untilMs)} <Tag tone={tone}>{left}</Tag>
          </>,
        ],
      ]}
    />
  );
}

function validityStatus(
  { fromMs, untilMs }: ParsedCertificate,
  nowMs: number,
): readonly [Tone, string] {
  if (nowMs < fromMs) return ['warn', 'not yet valid'];
  const days = Math.floor((untilMs - nowMs) / DAY_MS);
  if (nowMs > untilMs) return ['bad', 'expired'];
  return [days < SOON_DAYS ? 'warn' : 'good', `${countOf(days, 'day')} left`];
}
