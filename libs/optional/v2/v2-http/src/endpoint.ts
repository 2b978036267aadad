import type { EndpointFactory } from '@conclave/client-endpoints';
import { V2Http } from './v2-http.js';
import { v2Limits } from './v2-limits.js';

/** Serves `/v2/` (`--enable-v2`). */
export const v2Endpoint: EndpointFactory = ({ services, requests, view, limits }) => {
  const own = limits.derive((_, requestTimeoutMs) => v2Limits(requestTimeoutMs));
  const v2 = new V2Http(own, { services, requests, clusterId: () => view.clusterId() });
  return {
    handle: (request, response, path) => v2.handle(request, response, path),
    shutdown: (_graceMs, done) => {
      // A wait never ends by itself.
      v2.endWaits();
      done();
    },
  };
};
