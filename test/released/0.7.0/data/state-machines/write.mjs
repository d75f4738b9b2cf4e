// Two directories of a state machine. "log" has only a log, with the digests on which the group has agreed.
// "upgraded" has the snapshot that follows an upgrade, with a session that is still open, and a log after it.
import { cpSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import { until } from '../../../0.3.0/data/commands.mjs'
import { connect, first, second, start } from './site.mjs'

const VALUES = [
  [undefined, null, true, false],
  [0, -0, -1, 2 ** 40, 0.1, Number.NaN, Number.POSITIVE_INFINITY, -5n, 2n ** 70n],
  ['', 'Grüße', '\ud800'],
  [Uint8Array.of(1, 2), Buffer.from('buffer'), new Date(1e12)],
  { map: new Map([[1, 'one']]), set: new Set(['member']) },
]

async function addValues(machine) {
  const client = await connect(machine)
  await Promise.all(VALUES.map(value => client.add(value)))
  await client.refuse().catch(() => {})
  // The group compares its states twice a second.
  await setTimeout(3_000)
  return client
}

let member = await start(first, 'log')
await (await addValues(first)).close()
await connect(first).then(client => client.add('from a session that stays open'))
await setTimeout(3_000)
await member.close()

cpSync('log', 'upgraded', { recursive: true })
member = await start(second, 'upgraded')
await until(() => member.status().runningVersion === 2 && !member.status().needsUpgrade)
await (await addValues(second)).close()
await member.close()
process.exit()
