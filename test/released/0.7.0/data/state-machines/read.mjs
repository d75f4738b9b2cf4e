import assert from 'node:assert'
import { cpSync } from 'node:fs'
import { print, until } from '../../../0.3.0/data/commands.mjs'
import { connect, edited, first, second, start } from './site.mjs'

/** Keeps the types that JSON would lose. */
function described(value) {
  if (Array.isArray(value)) return value.map(described)
  if (value?.constructor === Object)
    return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, described(one)]))
  if (value?.[Symbol.iterator] && typeof value === 'object')
    return [value.constructor.name, described([...value])]
  if (value instanceof Date) return `Date ${value.toISOString()}`
  return `${typeof value} ${Object.is(value, -0) ? '-0' : value}`
}

cpSync('log', 'edited', { recursive: true })
for (const [machine, directory] of [
  [first, 'log'],
  [second, 'upgraded'],
]) {
  const member = await start(machine, directory)
  const client = await connect(machine)
  const state = await client.all()
  const { runningVersion, needsUpgrade, fault } = member.status()
  assert.equal(fault, null)
  print(directory, { runningVersion, needsUpgrade, state: described(state) })
  print(`the next item of ${directory}`, await client.add('new'))
  await client.close()
  await member.close()
}

// The stored digests still show that edited code cannot repeat the log.
const member = await start(edited, 'edited')
print('the fault of edited code', await until(() => member.status().fault))
process.exit()
