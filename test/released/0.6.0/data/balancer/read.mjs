// A balancer with one of the addresses also takes a place in the queue of the recorded list.
import assert from 'node:assert'
import { print } from '../../../0.3.0/data/commands.mjs'
import { start } from './site.mjs'

const { store } = await start(['10.0.0.100'])
const { values } = await store.list('lease/farm')
const entries = values.map(({ key, value }) => `${key.slice(0, key.lastIndexOf('/'))}: ${Buffer.from(value)}`)
assert.equal(entries.length, 2)
print('the entries of the queues', entries.sort())
process.exit()
