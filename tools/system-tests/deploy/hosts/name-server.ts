/** The hosts' DNS server. It resolves `hostN.test` to 10.0.0.N, and no other name. */
import { createSocket } from 'node:dgram';

export const NAME_SERVER = '10.0.0.254';
const HEADER_BYTES = 12;
const TYPE_A = 1;
const NO_SUCH_NAME = 3;
/** The question's name, type A, class IN, a TTL of 60 s, and the length of an address (RFC 1035). */
const RECORD_HEADER = [0xc0, HEADER_BYTES, 0, TYPE_A, 0, 1, 0, 0, 0, 60, 0, 4];

/** Runs until the process exits. */
export function startNameServer(): void {
  const socket = createSocket('udp4', (query, { port, address }) => {
    const nameEnd = query.indexOf(0, HEADER_BYTES);
    const number = /^.host(\d).test$/.exec(query.toString('latin1', HEADER_BYTES, nameEnd))?.[1];
    const hasRecord = number !== undefined && query.readUInt16BE(nameEnd + 1) === TYPE_A;
    const flags = [0x85, 0x80 | (number === undefined ? NO_SUCH_NAME : 0)];
    const counts = [0, 1, 0, Number(hasRecord), 0, 0, 0, 0];
    const [id, question] = [query.subarray(0, 2), query.subarray(HEADER_BYTES, nameEnd + 5)];
    const record = hasRecord ? [...RECORD_HEADER, 10, 0, 0, Number(number)] : [];
    socket.send(Buffer.from([...id, ...flags, ...counts, ...question, ...record]), port, address);
  });
  socket.bind(53, NAME_SERVER).unref();
}
