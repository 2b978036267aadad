/** All decisions of the overload control. The README describes the design. */
export { ACCEPTS_PER_ITERATION, AcceptBacklog, BACKLOG_MAX } from './accept-backlog.js';
export { withClientBudget } from './budgeted-calls.js';
export { BusiestClientGauge } from './busiest-client-gauge.js';
export { RENEWAL_METHOD, type RequestType, httpExemption, requestTypeOf } from './exemptions.js';
export { type RequestRunner, type ScheduledRequest, type Ticket } from './flow.js';
export { InputScheduler, type InputTask } from './input-scheduler.js';
export { FRAMES_PER_READ, PacedConnection, type PacedTransport } from './paced-connection.js';
export { RequestScheduler, type SchedulerPorts } from './request-scheduler.js';
