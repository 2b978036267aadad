// Live configuration: the program follows one key and applies each value that passes validation.
//
//     node config-reload.js
//     etcdctl put app/config '{"greeting":"hello","everyMs":500}'    # in another terminal
//     etcdctl put app/config '{"greeting":7}'                        # invalid: logged and ignored
import { Client, json } from '@conclave/client';

/** @typedef {{ greeting: string, everyMs: number }} Config */

/**
 * A hand-written schema, so that the example has no dependencies. Any Standard Schema library works too,
 * for example Zod: `z.object({ greeting: z.string(), everyMs: z.number().min(10) })`.
 * @type {import('@conclave/client').StandardSchema<Config>}
 */
const schema = {
  '~standard': {
    version: 1,
    vendor: 'example',
    validate(value) {
      const { greeting, everyMs } = /** @type {Partial<Config>} */ (value ?? {});
      if (typeof greeting !== 'string')
        return { issues: [{ message: 'greeting must be a string' }] };
      if (!(Number(everyMs) >= 10)) return { issues: [{ message: 'everyMs must be at least 10' }] };
      return { value: { greeting, everyMs: Number(everyMs) } };
    },
  },
};

const client = new Client(process.env.ENDPOINTS);
/** @type {NodeJS.Timeout | undefined} */
let timer;

/** @param {Config} config */
function apply({ greeting, everyMs }) {
  clearInterval(timer);
  timer = setInterval(() => console.log(greeting), everyMs);
}

const configs = client.key('app/config', json(schema)).values({
  onStale: (error) => console.warn(`the configuration may be out of date: ${error.message}`),
  onResume: () => console.warn('following the configuration again'),
});
for await (const config of configs) apply(config);
