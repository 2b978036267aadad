import { AccessModel, type AccessStep } from './access-model.js';
import { orderSteps } from './order-steps.js';

test('re-created users do not cause a search for a better order', () => {
  const names = Array.from({ length: 50 }, (_, i) => `user${i}`);
  const steps = [
    ...names.map((role): AccessStep => ({
      type: 'revoke-permissions',
      role,
      permissions: [],
      changes: [],
    })),
    ...names.map((user): AccessStep => ({ type: 'recreate-user', user, changes: [] })),
  ];
  const users = new Map(names.map((name) => [name, { roles: [name] }]));
  const scans = jest.spyOn(AccessModel.prototype, 'usersAffectedBy');
  expect(orderSteps(steps, { users, roles: new Map() }).interruptions.size).toBe(names.length);
  expect(scans.mock.calls.length).toBeLessThanOrEqual(steps.length);
  scans.mockRestore();
});
