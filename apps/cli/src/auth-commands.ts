/** `user ...`, `role ...` and `auth ...`: asks the cluster, prints what came of it. */
import { unreachable } from '@conclave/base';
import { EtcdError, AuthRoleGetResponse, AuthService } from '@conclave/wire';
import { type AuthVerb, type NewPassword, readAccess } from './auth-command-line.js';
import { revokedKeysText } from './auth-text.js';
import { askAndShow, mustHaveForm } from './cluster/shown.js';
import { TypedFault } from './command-fault.js';
import { failureText } from './endpoints.js';
import { ROLE, USER } from './flag-table.js';
import { askSecret, readLine } from './secret-input.js';
import type { Place, Verb } from './verb.js';

/** All of them: the first two words of the line tell which. */
export const accessVerb: Verb<AuthVerb> = {
  flags: [...USER, ...ROLE],
  answer: null,
  read: ({ flags }) => readAccess(flags),
  run: async (verb, place) => {
    await runAccess(verb, place);
  },
};

async function runAccess(verb: AuthVerb, place: Place): Promise<unknown> {
  const { endpoints, out } = place;
  const say = (text: string): void => {
    out.line(text);
    out.flush();
  };
  switch (verb.verb) {
    case 'user add':
      return addUser(verb.name, verb.password, place);
    case 'user passwd': {
      mustHaveForm(place, AuthService.userChangePassword.response);
      const { name } = verb;
      const password = await passwordOf(name, verb.password);
      return askAndShow(place, AuthService.userChangePassword, { name, password });
    }
    case 'user get':
      if (verb.detail) return showInDetail(verb.name, place);
      return askAndShow(place, AuthService.userGet, { name: verb.name }, { user: verb.name });
    case 'user delete':
      return askAndShow(place, AuthService.userDelete, { name: verb.name }, { user: verb.name });
    case 'user grant-role': {
      const { name: user, role } = verb;
      return askAndShow(place, AuthService.userGrantRole, { user, role }, { user, role });
    }
    case 'user revoke-role': {
      const { name, role } = verb;
      return askAndShow(place, AuthService.userRevokeRole, { name, role }, { user: name, role });
    }
    case 'user list':
      return askAndShow(place, AuthService.userList, {});
    case 'role list':
      return askAndShow(place, AuthService.roleList, {});
    case 'role add':
      return askAndShow(place, AuthService.roleAdd, { name: verb.role }, { role: verb.role });
    case 'role delete':
      return askAndShow(place, AuthService.roleDelete, { role: verb.role }, { role: verb.role });
    case 'role get':
      return askAndShow(place, AuthService.roleGet, { role: verb.role }, { role: verb.role });
    case 'role grant-permission': {
      const { role, permType, keys } = verb;
      const request = { name: role, perm: { permType, ...keys } };
      return askAndShow(place, AuthService.roleGrantPermission, request, { role });
    }
    case 'role revoke-permission': {
      const { role, given, keys } = verb;
      const asked = { role, keys: revokedKeysText(given, keys) };
      return askAndShow(place, AuthService.roleRevokePermission, { role, ...keys }, asked);
    }
    case 'auth enable':
      await enable(place);
      return say('Authentication Enabled');
    case 'auth disable':
      await endpoints.ask(AuthService.authDisable, {});
      return say('Authentication Disabled');
    case 'auth status':
      return askAndShow(place, AuthService.authStatus, {});
    default:
      return unreachable(verb);
  }
}

async function addUser(name: string, from: NewPassword, place: Place): Promise<unknown> {
  mustHaveForm(place, AuthService.userAdd.response);
  const options = { noPassword: from.from === 'nowhere' };
  const request = { name, password: await passwordOf(name, from), options };
  return askAndShow(place, AuthService.userAdd, request, { user: name });
}

/** The name, and each role as `role get` shows it. */
async function showInDetail(name: string, place: Place): Promise<void> {
  const { endpoints, out } = place;
  mustHaveForm(place, AuthRoleGetResponse);
  const { roles } = await endpoints.ask(AuthService.userGet, { name });
  out.line(`User: ${name}`);
  for (const role of roles) {
    out.line('');
    await askAndShow(place, AuthService.roleGet, { role }, { role });
  }
  out.flush();
}

/** Where only its role is missing, user root gets it: nobody could enable authentication otherwise. */
async function enable({ endpoints }: Place): Promise<void> {
  try {
    await endpoints.ask(AuthService.authEnable, {});
  } catch (error) {
    if (failureText(error) !== EtcdError.ROOT_ROLE_MISSING) throw error;
    await endpoints.ask(AuthService.roleAdd, { name: 'root' }).catch((fault: unknown) => {
      if (failureText(fault) !== EtcdError.ROLE_EXISTS) throw fault;
    });
    await endpoints.ask(AuthService.userGrantRole, { user: 'root', role: 'root' });
    await endpoints.ask(AuthService.authEnable, {});
  }
}

async function passwordOf(name: string, password: NewPassword): Promise<string> {
  switch (password.from) {
    case 'line':
      return password.text;
    case 'nowhere':
      return '';
    case 'input':
      return readLine();
    case 'questions': {
      const first = askSecret(`Password of ${name}: `);
      if (first === '') throw new TypedFault('empty password');
      const again = askSecret(`Type password of ${name} again for confirmation: `);
      if (first !== again) throw new TypedFault('given passwords are different');
      return first;
    }
  }
}
