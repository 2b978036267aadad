/** Shows when the TLS certificates of members and gateways expire, and how to renew them. */
import { MetricsText, memberDisplayName } from '@conclave/diagnostics';
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { useAbortableEffect } from '../components/hooks.js';
import { Card, Command, Tag } from '../components/layout.js';
import { timeText } from '../format/units.js';
import type { ClusterSnapshot } from '../overview/cluster-snapshot.js';
import { type CertificateExpiry, certificateExpiries } from './certificates.js';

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
            <Command>conclavectl certs renew certs</Command>
            <p>
              Run this command where you created the certificates, then replace the old files on
              each host. Members and gateways reload them without a restart.
            </p>
          </div>
        )}
      </details>
    </Card>
  );
}

/** Gateways are not in the member list, so only the one that serves this page can be checked. */
function useGatewayMetrics(): MetricsText | null {
  const [metrics, setMetrics] = useState<MetricsText | null>(null);
  useAbortableEffect((signal) => {
    fetch(new URL('../metrics', document.baseURI), { signal })
      .then(async (response) => {
        const found = new MetricsText(response.ok ? await response.text() : '');
        const isMember = found.all('etcd_server_id').length > 0;
        setMetrics(isMember ? null : found);
      })
      // Metrics may be served on a separate port.
      .catch(() => undefined);
  }, []);
  return metrics;
}
