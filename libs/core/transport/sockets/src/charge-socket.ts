import type { Duplex } from 'node:stream';
import type { Footprint } from '@conclave/base';
import { type Charge, type ClientBudget, hostOf } from '@conclave/overload';

/** Counts a connection for the host of `address`, until the socket closes. */
export function chargeSocket(
  clients: ClientBudget,
  socket: Duplex,
  address: string,
  { heapBytes, nativeBytes }: Footprint,
): Charge {
  const charge = clients.charge(hostOf(address), '', { evict: () => void socket.destroy() });
  charge.grow(heapBytes, nativeBytes);
  socket.on('close', () => charge.release());
  return charge;
}
