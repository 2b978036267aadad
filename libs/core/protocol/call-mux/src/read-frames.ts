import { DecodeError, type LinkFrame, decodeLinkFrames } from '@conclave/wire';
import type { MessageSocket, SocketEnd } from './message-socket.js';

/**
 * Decodes one socket message into frames that are views of `bytes`. If the message is invalid,
 * destroys `socket` with `end` and returns no frames.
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
