/** etcd's request timeout: 5 seconds for queueing and disk I/O, plus two elections. */
export function requestTimeoutMs(electionMs: number): number {
  return 5_000 + 2 * electionMs;
}
