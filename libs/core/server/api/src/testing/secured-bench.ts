/**
 * A fixture with three users: root; ann, who may read and write the keys in [`a`, `b`); and eve,
 * who has no permissions. Each password equals the username.
 */
import { encodeUtf8, type Metadata } from '@conclave/base';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { PermissionType } from '@conclave/wire';
import type { ApiOptions, AuthPorts } from '../options.js';
import { Bench } from './bench.js';

const AUTH = '/etcdserverpb.Auth';

export class SecuredBench extends Bench {
  constructor(jwt: AuthPorts['jwt'] = null, options: Partial<ApiOptions> = {}) {
    super(options, jwt);
    this.replica.raiseFeature(FEATURE_SUPPORTED);
    for (const name of ['root', 'ann', 'eve']) this.ok(`${AUTH}/UserAdd`, { name, password: name });
    this.ok(`${AUTH}/RoleAdd`, { name: 'a' });
    const [key, rangeEnd] = [encodeUtf8('a'), encodeUtf8('b')];
    const perm = { permType: PermissionType.READWRITE, key, rangeEnd };
    this.ok(`${AUTH}/RoleGrantPermission`, { name: 'a', perm });
    this.ok(`${AUTH}/UserGrantRole`, { user: 'root', role: 'root' });
    this.ok(`${AUTH}/UserGrantRole`, { user: 'ann', role: 'a' });
  }

  enable(): this {
    this.ok(`${AUTH}/AuthEnable`);
    return this;
  }

  /** Logs in as this user and returns the metadata with the token. */
  loginAs(name: string): Metadata {
    const { token } = this.ok(`${AUTH}/Authenticate`, { name, password: name });
    return new Map([['token', token]]);
  }
}
