import { bytesField, numberField } from '../workload.cjs';
import { NESTED, Skimmer } from './skimmer.js';

const text = (field: number, value: string): Buffer => bytesField(field, Buffer.from(value));
const message = (field: number, ...fields: Buffer[]) => bytesField(field, Buffer.concat(fields));

function framed(...fields: Buffer[]): Buffer {
  const body = Buffer.concat(fields);
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(body.length, 1);
  return Buffer.concat([prefix, body]);
}

function newSkimmer() {
  const seen: string[] = [];
  const selection = new Map([
    [11, NESTED],
    [11_02, NESTED],
    [11_02_01, 100],
    [11_02_05, 3],
  ]);
  const skimmer = new Skimmer(selection, {
    number: (path, value) => void seen.push(`${path}=${value}`),
    bytes: (path, bytes, length) =>
      void seen.push(`${path}=${bytes.toString('latin1', 0, length)}`),
    end: (path) => void seen.push(`end ${path}`),
  });
  return { skimmer, seen };
}

const kv = message(2, text(1, 'key'), numberField(3, 2 ** 40), text(5, 'value'.repeat(60)));
const STREAM = Buffer.concat([
  framed(
    message(1, numberField(3, 9)),
    message(11, kv, message(3, numberField(3, 8))),
    message(11),
  ),
  framed(),
  framed(message(11, kv)),
]);
const KV = ['110201=key', `110203=${2 ** 40}`, '110205=val', 'end 1102', 'end 11'];
const EXPECTED = [...KV, 'end 11', 'end 0', 'end 0', ...KV, 'end 0'];

it('reports only the selected fields, for every chunk size', () => {
  for (let size = 1; size <= STREAM.length; size++) {
    const { skimmer, seen } = newSkimmer();
    for (let at = 0; at < STREAM.length; at += size) {
      skimmer.take(STREAM, at, Math.min(STREAM.length, at + size));
    }
    expect(seen.join()).toBe(EXPECTED.join());
  }
});

it('reads a new stream after a reset in the middle of a message', () => {
  for (let cut = 1; cut < 40; cut++) {
    const { skimmer, seen } = newSkimmer();
    skimmer.take(STREAM, 0, cut);
    skimmer.reset();
    seen.length = 0;
    skimmer.take(STREAM, 0, STREAM.length);
    expect(seen).toEqual(EXPECTED);
  }
});
