import { MetricsText } from '@conclave/diagnostics';
import { useState } from 'preact/hooks';
import { useAbortableEffect } from '../components/hooks.js';

/** Gateways are not in the member list, so only the one that serves this page can be checked. */
export function useGatewayMetrics(): MetricsText | null {
  const [metrics, setMetrics] = useState<MetricsText | null>(null);
  useAbortableEffect((signal) => {
    fetch(new URL('../metrics', document.baseURI), { signal })
      .then(async (response) => {
        const text = response.ok ? await response.text() : '';
        // These are read only once, whereas members keep reporting a gateway's overload and memory.
        const found = new MetricsText(text.replace(/^conclave_(overloaded|memory_usage).*/gm, ''));
        setMetrics(found.isOfMember ? null : found);
      })
      // Metrics may be served on a separate port.
      .catch(() => undefined);
  }, []);
  return metrics;
}
