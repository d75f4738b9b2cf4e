// Prints all that written.tar.gz holds. read.txt has what its own release printed.
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { CachedFiles } from 'putnext/files'
import { connectStore } from 'putnext/store'
import { operationsOf, parseHistory } from 'putnext/testing'
import { lab, putnext } from './site.mjs'

const digest = bytes => createHash('sha256').update(bytes).digest('hex').slice(0, 12)
const open = name => connectStore(lab.node(name), { address: '127.0.0.1' })

async function list(name) {
  const store = await open(name)
  console.log(`store of ${name}`)
  for (const { key, value, createRevision, modRevision, changes, lease } of (await store.list('')).values)
    console.log(JSON.stringify(key), digest(value), createRevision, modRevision, changes, lease)
  const { createRevision } = await store.get('changed')
  console.log('first value:', Buffer.from((await store.get('changed', createRevision)).value).toString())
  console.log('next revision:', await store.put('new', 'key'))
}
await list('alone')
await list('n2')

const { winner, election } = JSON.parse(await putnext('election', './n1.sock', '--last', '--json')).result
console.log('election', election, 'was won by', winner)

// On a busy machine a leader may have just given n2 up, and the device then rightly denies n2 its vote.
await putnext('cluster', 'transfer', './n1.sock', 'n2')
await lab.killNode('n1')
console.log('with the quorum device:', await (await open('n2')).put('without', 'n1'))

await putnext('kv', 'load', './empty.sock', 'backup')
console.log('backup')
for (const { key, value } of (await (await open('empty')).list('')).values)
  console.log(JSON.stringify(key), digest(value))

const options = { directory: 'unsent', onConflict: ({ path }) => console.log('conflict', path) }
await (await CachedFiles.connect(lab.node('alone'), 'nfs://10.77.6.2/data', options)).synced()
console.log(readFileSync('exported/notes.txt', 'utf8'))

console.log(operationsOf(parseHistory(readFileSync('history.jsonl', 'utf8'))).length, 'operations')
process.exit()
