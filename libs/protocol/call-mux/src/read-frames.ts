/** How each end of a connection takes a message apart. */
import { DecodeError, type LinkFrame, decodeLinkFrames } from '@conclave/wire';
import type { MessageSocket, SocketEnd } from './message-socket.js';

/**
 * The frames of one message; their bytes are views of it. A broken message has none, and `socket` is
 * destroyed, with `end`.
 */
export function readFrames(
  socket: MessageSocket,
  bytes: Uint8Array,
  end: SocketEnd = 'broken',
): LinkFrame[] {
  try {
    return decodeLinkFrames(bytes);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    socket.destroy(`invalid frame: ${error.message}`, end);
    return [];
  }
}
