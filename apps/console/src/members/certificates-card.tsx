/** How long the certificates of members and gateways are good for, and the command that renews them. */
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { MetricsText, nameOf } from '@conclave/diagnostics';
import type { Sight } from '../overview/sight.js';
import { Command } from '../parts/command.js';
import { Card, Tag } from '../parts/layout.js';
import { timeText } from '../parts/units.js';
import { type Ending, endingsOf } from './certificates.js';

interface Shower {
  readonly name: string;
  readonly endings: readonly Ending[];
}

export function CertificatesCard({ of: { cluster } }: { readonly of: Sight }): VNode {
  const gateway = useGateway();
  const showers: Shower[] = cluster.members.map((one) => ({
    name: nameOf(one),
    endings: endingsOf(one.metrics, cluster.nowMs),
  }));
  if (gateway !== null) {
    showers.push({ name: 'This gateway', endings: endingsOf(gateway, cluster.nowMs) });
  }
  const secured = showers.filter(({ endings }) => endings.length > 0);
  return (
    <Card title="TLS certificates">
      {secured.length === 0 ? (
        <p class="muted">No TLS certificates reported. Without TLS, traffic is not encrypted.</p>
      ) : (
        <ul class="safety-rows">
          {secured.map(({ name, endings }) => (
            <li key={name}>
              <h3>{name}</h3>
              <p class="row">
                {endings.map(({ to, text, tone, endMs }) => (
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
        <div class="stack">{secured.length === 0 ? <Make /> : <Renew />}</div>
      </details>
    </Card>
  );
}

function Renew(): VNode {
  return (
    <>
      <Command>conclavectl certs renew certs</Command>
      <p>
        Run this command where you created the certificates, then replace the old files on each
        host. Members and gateways reload them without a restart.
      </p>
    </>
  );
}

function Make(): VNode {
  return (
    <>
      <Command>conclavectl certs init certs --hosts HOST1,HOST2,HOST3 --users root</Command>
      <p>This command also prints the TLS flags for members and clients.</p>
    </>
  );
}

/** A gateway is no member, so only one that serves this page can be asked, by its page of metrics. */
function useGateway(): MetricsText | null {
  const [metrics, setMetrics] = useState<MetricsText | null>(null);
  useEffect(() => {
    const end = new AbortController();
    fetch(new URL('../metrics', document.baseURI), { signal: end.signal })
      .then(async (answer) => {
        const found = new MetricsText(answer.ok ? await answer.text() : '');
        const isMember = found.all('etcd_server_id').length > 0;
        setMetrics(isMember ? null : found);
      })
      // Metrics may have a port of their own.
      .catch(() => undefined);
    return () => end.abort();
  }, []);
  return metrics;
}
