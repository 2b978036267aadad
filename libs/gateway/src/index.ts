/**
 * The router is the logic of a gateway. It accepts the calls of clients and forwards them to members,
 * so that a client with one endpoint does not notice when a member fails or the leader changes.
 *
 * ## Design
 *
 *     client endpoints -> Router -> Channel -> member -> member reports -> LinkPool -> Dial(url)
 *
 * `LinkPool` maintains one link to every member. Each member reports its leader and term several
 * times per second, and `MemberTable` uses those reports to choose a member for each call. The router
 * forwards messages as bytes, and scans only the few fields that it needs. It stores nothing durably,
 * and it is pure: time, randomness and dialing are injected, and timers fire only inside `tick`.
 *
 * Moving a call to another member is easy. The design is about doing so without breaking a guarantee
 * that a single member would give:
 *
 * - A write must not be applied twice. It gets a session and a sequence number (`SessionPool`), which
 *   every attempt repeats (`RetryingCall`). The state machine applies each number at most once.
 * - A serializable read must not go back in time. `RevisionFloor` is the highest revision that any
 *   client has seen. A response below it is discarded, and another member is tried.
 * - A watcher must receive each event once and in order. `Watcher` tracks the next revision to
 *   deliver, and `WatchCall` creates it again from there on another member.
 *
 * Three optimizations reduce the load on members. `ReadCache` validates a whole batch of cached gets
 * with one request to the leader. `WatchSharing` serves all watchers with the same range and
 * credentials from one watch on a member, and `ListSharing` does the same for concurrent lists.
 *
 * ## Example: the leader fails during a write
 *
 * A leads B and C, and the store is at revision 40. A watcher of `x` is served by A, with `next` = 41.
 *
 * 1. A client sends `put x`. The call takes sequence number 7 of session S, and goes to A.
 * 2. A commits the write at revision 41, and crashes before it sends the response or the event.
 * 3. The link to A closes, and the attempt ends as `lost`: its outcome is unknown. The call keeps
 *    (S, 7) and is sent to B. If no member reports a leader, it waits until one does.
 * 4. B becomes the leader and commits the write again. The state machine finds that (S, 7) was
 *    already applied, changes nothing, and returns the original response. The client receives one
 *    response, at revision 41. The floor rises to 41, and sequence number 7 is released.
 * 5. The watch stream was lost with the same link. `WatchCall` creates the watcher on C with the same
 *    ID and start revision 41, and drops the second `created` response. The client receives the event.
 * 6. A restarts, and receives a serializable get while it has applied only revision 40. That is below
 *    the floor, so the router discards the response and tries B or C, which have both reported 41.
 *
 * Had the call been a MemberAdd, which has no session, step 3 would have ended it with
 * etcd's timeout error. Such calls are retried only if they certainly never left this process.
 *
 * ## Invariants
 *
 * - Every call ends exactly once, and `openCalls` returns to 0.
 * - Each member has at most one link, and all links belong to one cluster.
 * - A sequence number is used for one write. The lowest unanswered sequence number never passes a write
 *   that may still be retried.
 * - A cached response is served only after the leader has confirmed it, and the client's permission, at
 *   a time after the get arrived.
 * - A watcher receives events from its own watch or from a shared one, never from both.
 * - A client receives each event once and in order, one `created` response per watcher, and progress
 *   revisions that never decrease.
 * - Session and user metadata from a client is never forwarded.
 */
export { GatewayCore } from './gateway-core.js';
export type { Dial, DialHandle, DialOwner, LinkOwner } from './members/link-ports.js';
export { type RouterOptions, gatewayOptions } from './options.js';
export { type Router } from './router.js';
