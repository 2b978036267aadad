// HTTP requests to a member.
import http from 'node:http';

/** Returns the status and body of a GET. The status is 0 if the request fails. */
export function get(target) {
  return new Promise((resolve) => {
    const request = http.get(target, { timeout: 2_000 }, (response) => {
      let body = '';
      response.on('data', (bytes) => (body += String(bytes)));
      response.on('end', () => resolve({ status: response.statusCode, body }));
    });
    request.on('timeout', () => request.destroy());
    request.on('error', () => resolve({ status: 0, body: '' }));
  });
}

/** Posts an empty message to the JSON gateway. */
export async function post(target) {
  const response = await fetch(target, { method: 'POST', body: '{}' });
  return { status: response.status, body: await response.text() };
}

export const status = async (target) => (await get(target)).status;

/** Returns the number of applied entries from a member's metrics, or 0 if unavailable. */
export async function applied(port) {
  const { body } = await get(`http://127.0.0.1:${port}/metrics`);
  return Number(/^etcd_server_proposals_applied_total (\S+)$/m.exec(body)?.[1] ?? 0);
}
