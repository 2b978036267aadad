import { ClientError } from '@conclave/sdk';
import { QuotaService, type QuotaSetRequest, type QuotaSetResponse } from '@conclave/wire';
import type { Endpoints } from '../connection/endpoints.js';

const TRIES_MAX = 6;
const PAUSE_MS = 500;

/**
 * Retries a failed precondition briefly. A new or just upgraded cluster reports ready about a second
 * before it enables quotas, and provisioning scripts set them at that moment.
 */
export async function sendSetRequest(
  endpoints: Endpoints,
  request: QuotaSetRequest,
): Promise<QuotaSetResponse> {
  for (let tries = 1; ; tries++) {
    try {
      return await endpoints.request(QuotaService.set, request);
    } catch (error) {
      const isTransient = error instanceof ClientError && error.code === 'failed-precondition';
      if (!isTransient || tries === TRIES_MAX) throw error;
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
  }
}
