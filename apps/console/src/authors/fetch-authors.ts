/** Who changed a key. */
import type { Client } from '@conclave/sdk';
import { type AuthorsRequest, type AuthorsResponse, InsightService } from '@conclave/wire';

/**
 * Asks once more where a member did not answer in time: where a client is only the member knows
 * that it asked.
 */
export async function fetchAuthors(
  client: Pick<Client, 'request'>,
  request: Partial<AuthorsRequest>,
): Promise<AuthorsResponse> {
  const response = await client.request(InsightService.authors, request);
  return response.partial ? client.request(InsightService.authors, request) : response;
}
