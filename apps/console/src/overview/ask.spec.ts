import { type Client, ClientError } from '@conclave/sdk';
import { Member, ReportResponse } from '@conclave/wire';
import { askSight } from './ask.js';

// These modules import Preact, which Jest cannot load.
jest.mock('../asked.js', () => ({}));
jest.mock('../session.js', () => ({ reasonOf: (error: Error) => error.message }));

test('the write path is tested only while proposals are pending, or until it works again', async () => {
  const poll = async (pending: number, canWrite: boolean): Promise<string | null> => {
    const request = ({ name }: { readonly name: string }): Promise<unknown> => {
      if (name === 'Alarm' && !canWrite) {
        return Promise.reject(new ClientError('timeout', 'timed out'));
      }
      const metrics = `etcd_server_proposals_pending ${pending}`;
      if (name === 'Report') return Promise.resolve(ReportResponse.create({ metrics }));
      return Promise.resolve({ members: [Member.create({ ID: 1n })] });
    };
    const sight = await askSight({ request } as unknown as Client, new AbortController().signal);
    return sight.cluster.writeFault;
  };
  expect(await poll(0, true)).toBeNull();
  expect(await poll(3, false)).toBe('timed out');
  expect(await poll(0, false)).toBe('timed out');
  expect(await poll(0, true)).toBe('');
  expect(await poll(0, true)).toBeNull();
});
