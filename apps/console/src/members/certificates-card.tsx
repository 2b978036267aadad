/** Shows when the TLS certificates of members and gateways expire, and how to renew them. */
import { RENEW_CERTIFICATES, memberDisplayName } from '@conclave/diagnostics';
import type { VNode } from 'preact';
import { Card, Command, Tag } from '../components/layout.js';
import { timeText } from '../format/units.js';
import type { ClusterSnapshot } from '../overview/cluster-snapshot.js';
import { useGatewayMetrics } from '../overview/gateway-metrics.js';
import { type CertificateExpiry, certificateExpiries } from './certificates.js';
import { Procedure } from '../components/procedure.js';

interface CertificateHolder {
  readonly name: string;
  readonly expiries: readonly CertificateExpiry[];
}

export function CertificatesCard({ of: { cluster } }: { readonly of: ClusterSnapshot }): VNode {
  const gateway = useGatewayMetrics();
  const holders: CertificateHolder[] = cluster.members.map((one) => ({
    name: memberDisplayName(one),
    expiries: certificateExpiries(one.metrics, cluster.nowMs),
  }));
  if (gateway !== null) {
    holders.push({ name: 'This gateway', expiries: certificateExpiries(gateway, cluster.nowMs) });
  }
  const secured = holders.filter(({ expiries }) => expiries.length > 0);
  return (
    <Card title="TLS certificates">
      {secured.length === 0 ? (
        <p class="muted">No TLS certificates reported. Without TLS, traffic is not encrypted.</p>
      ) : (
        <ul class="safety-rows">
          {secured.map(({ name, expiries }) => (
            <li key={name}>
              <h3>{name}</h3>
              <p class="row">
                {expiries.map(({ to, text, tone, endMs }) => (
                  <span key={to} title={timeText(endMs)}>
                    for {to} <Tag tone={tone}>{text}</Tag>
                  </span>
                ))}
              </p>
            </li>
          ))}
        </ul>
      )}
      <details>
        <summary>
          {secured.length === 0 ? 'How to create certificates' : 'How to renew certificates'}
        </summary>
        {secured.length === 0 ? (
          <div class="stack">
            <Command>conclavectl certs init certs --hosts HOST1,HOST2,HOST3 --users root</Command>
            <p>This command also prints the TLS flags for members and clients.</p>
          </div>
        ) : (
          <div class="stack">
            <Procedure of={RENEW_CERTIFICATES} />
          </div>
        )}
      </details>
    </Card>
  );
}
