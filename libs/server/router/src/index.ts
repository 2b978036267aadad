export { GatewayCore } from './gateway-core.js';
export { type Dial, type DialHandle, type DialOwner, type LinkOwner } from './members/link-pool.js';
export { gatewayOptions } from './options.js';
export { type Router } from './router.js';
