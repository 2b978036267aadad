/** Fetches the authors of changes to a key. */
import type { Client } from '@conclave/sdk';
import { type AuthorsRequest, type AuthorsResponse, InsightService } from '@conclave/wire';

/**
 * Retries once if a member did not respond in time, because only the member that served a write has
 * the client's address.
 */
export async function fetchAuthors(
  client: Pick<Client, 'request'>,
  request: Partial<AuthorsRequest>,
): Promise<AuthorsResponse> {
  const response = await client.request(InsightService.authors, request);
  return response.partial ? client.request(InsightService.authors, request) : response;
}
