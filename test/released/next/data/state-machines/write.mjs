// A state machine with tables, an undone command and scheduled commands, in format 2 of the log:
// - "log" is the directory after a crash, with no snapshot, and "stopped" the same after a clean stop;
// - "upgraded" has tried and run an upgrade, and "restored" has loaded a backup;
// - "saved.backup" has a snapshot and entries after it, and "rescued.backup" has only the entries of "log".
import assert from 'node:assert'
import { cpSync, rmSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import { loadStateMachine, rescueStateMachine, saveStateMachine } from 'putnext/state-machine'
import { setClock, WRITING } from '../../../0.3.0/data/clock.mjs'
import { putnext, until } from '../../../0.3.0/data/commands.mjs'
import { address, connect, first, node, second, start } from './site.mjs'

/** Runs `use`, and leaves the member's files in `directory` as a crash would. Its clean stop changes only "running". */
async function crashAfter(machine, directory, use) {
  const member = await start(machine, 'running')
  const client = await connect(machine)
  await use(client, member)
  // The group compares its states twice a second.
  await setTimeout(2_000)
  cpSync('running', directory, { recursive: true })
  await client.close()
  await member.close()
}

setClock(WRITING)
await crashAfter(first, 'log', async client => {
  // Keys keep their type and the order of their insertion.
  for (const key of ['b', 1, '1', 'removed', -0.5, 'Grüße']) await client.put([key, typeof key])
  await client.edit(1)
  await client.remove('removed')
  await client.remove('b')
  await client.put(['b', 'inserted again'])
  await assert.rejects(client.refuse(), { code: 'SOLD_OUT' })
  // The data is read after 30 minutes, and again on the next day.
  for (const minutes of [600, 20, 10, 0]) await client.remind({ text: `after ${minutes} minutes`, minutes })
})
cpSync('running', 'stopped', { recursive: true })
await rescueStateMachine(node, first, { directory: 'log', file: 'rescued.backup' })

await crashAfter(second, 'upgraded', async (client, member) => {
  await until(() => member.status().runningVersion === 2 && !member.status().needsUpgrade)
  await client.put(['upgraded', 'after the snapshot'])
  await client.remind({ text: 'after the upgrade', minutes: 25 })
  await saveStateMachine(node, second, { address, file: 'saved.backup' })
})

rmSync('running', { recursive: true })
await crashAfter(first, 'restored', () => loadStateMachine(node, first, { address, file: 'rescued.backup' }))
rmSync('running', { recursive: true })

assert.ok(!(await putnext('journal verify log')).snapshot)
assert.ok((await putnext('journal verify stopped')).snapshot)
process.exit()
