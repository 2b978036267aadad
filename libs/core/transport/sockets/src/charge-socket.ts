import type { Duplex } from 'node:stream';
import type { Footprint, Charge, ClientBudget } from '@conclave/memory';
import { hostOf } from '@conclave/base';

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
