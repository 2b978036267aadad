// Reboot lock, modeled on CoreOS locksmith: limits how many machines reboot at the same time.
//
//     node reboot-lock.js lock machine-1      # before the reboot; waits for a free slot
//     node reboot-lock.js unlock machine-1    # after the reboot
//     node reboot-lock.js status
//     node reboot-lock.js set-max 2
//
// The lock has no lease, because its holder is offline while it reboots. If a machine does not come back,
// it keeps its slot until an operator runs `unlock` for it.
import { Client, json } from '@conclave/client';

/** @typedef {{ max: number, holders: string[] }} Semaphore */

const [command, argument = ''] = process.argv.slice(2);
const client = new Client(process.env.ENDPOINTS);
/** @type {import('@conclave/client').Codec<Semaphore>} */
const codec = json();
const semaphore = client.key('reboot/semaphore', codec);
/** @type {Semaphore} */
const free = { max: 1, holders: [] };

switch (command) {
  case 'lock':
    // Try again whenever the semaphore changes.
    for await (const seen of semaphore.values({ absent: free })) {
      if (seen.holders.includes(argument) || seen.holders.length < seen.max) {
        if (await take(argument)) break;
      }
    }
    console.log(`${argument} may reboot`);
    break;
  case 'unlock':
    await semaphore.update(({ max, holders } = free) => ({
      max,
      holders: holders.filter((machine) => machine !== argument),
    }));
    break;
  case 'set-max':
    await semaphore.update(({ holders } = free) => ({ max: Number(argument), holders }));
    break;
  default: {
    const { max, holders } = (await semaphore.get()) ?? free;
    console.log(
      `${max - holders.length} of ${max} slots free; rebooting: ${holders.join(', ') || 'none'}`,
    );
  }
}
client.close();

/**
 * Takes a slot if one is free. Returns true if the machine now holds one.
 * @param {string} machine
 */
async function take(machine) {
  const { holders } = await semaphore.update(({ max, holders } = free) =>
    holders.includes(machine) || holders.length >= max
      ? { max, holders }
      : { max, holders: [...holders, machine] },
  );
  return holders.includes(machine);
}
