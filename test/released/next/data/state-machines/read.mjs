import assert from 'node:assert'
import { cpSync } from 'node:fs'
import { loadStateMachine } from 'putnext/state-machine'
import { READING, setClock } from '../../../0.3.0/data/clock.mjs'
import { print, until } from '../../../0.3.0/data/commands.mjs'
import { address, connect, edited, first, node, second, start } from './site.mjs'

/** Prints the state once the scheduled command with the text `last` has run. */
async function show(machine, directory, last, backup) {
  await using member = await start(machine, directory)
  if (backup) await loadStateMachine(node, machine, { address, file: backup })
  const client = await connect(machine)
  await until(async () => (await client.all()).rung.includes(last))
  const { runningVersion, fault } = member.status()
  assert.equal(fault, null)
  print(`${backup ?? directory}, ${last}`, { runningVersion, state: await client.all() })
  await client.close()
}

cpSync('log', 'edited', { recursive: true })
setClock(READING)
for (const directory of ['log', 'stopped', 'restored']) await show(first, directory, 'after 20 minutes')
await show(second, 'upgraded', 'after the upgrade')
await show(first, 'from-rescued', 'after 20 minutes', 'rescued.backup')
await show(second, 'from-saved', 'after the upgrade', 'saved.backup')

setClock('2005-01-02T09:00:00Z')
await show(first, 'stopped', 'after 600 minutes')

// The stored digests cover the rows of tables.
const member = await start(edited, 'edited')
print('the fault of edited code', await until(() => member.status().fault))
process.exit()
