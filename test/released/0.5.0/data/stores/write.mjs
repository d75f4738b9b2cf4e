// A store's predecessors, the outcomes of savepoints, a holder whose key was removed, the addresses of other stores,
// and a backup that names its store. It ends like a crash.
import { writeFileSync } from 'node:fs'
import { transactTogether } from 'putnext/commit'
import { Leases } from 'putnext/lease'
import { connectStore } from 'putnext/store'
import { putnext, until } from '../../../0.3.0/data/commands.mjs'
import { lab, open } from './site.mjs'

await putnext('cluster found ./n1.sock ./n2.sock')
await putnext('kv id ./n1.sock --succeeds 4711')
const store = await open('n1')
const leases = new Leases(store, lab.node('n1').runtime)

const holders = {}
async function change(name, savepoint) {
  const lease = await leases.acquire(name, { ttlMs: 3_600_000, savepoint })
  await lease.store.put(`work/${name}`, 'done')
  holders[name] = { lease: `${lease.holder.lease}`, cookie: [...lease.holder.cookie] }
  return lease
}
await (await change('committed', true)).release()
await (await change('rolled-back', true)).abandon()
await change('holding', false)
await change('displaced', false)
const [entry] = (await store.list('lease/displaced')).values
await store.remove(entry.key)
writeFileSync('holders.json', JSON.stringify(holders))

// n1 will have the address of the other store in its snapshot. That store has those of n1 and n2 in its log.
const both = await Promise.all(['n1', 'other'].map(address => connectStore(lab.node('empty'), { address })))
await transactTogether(both, (...parts) => {
  for (const part of parts) part.put('together', 'done')
})
await until(async () => (await putnext('txn list ./n1.sock')).transactions.length === 0)

// Without the history, only the snapshot tells of the removed key.
await store.api.compact(await store.put('compacted', 'up to here'))
for (let at = 0; at < 8; at++) await store.put('filler', `${at}`.repeat(5_000))
await store.put('filler', 'gone')
await until(async () => (await putnext('journal verify stores/n1')).snapshot)
await until(async () => (await putnext('journal verify stores/n2')).snapshot)

// This store has its predecessors in the log.
await putnext('kv save ./n1.sock first')
await putnext('kv load ./restored.sock first')
await putnext('kv save ./restored.sock second')
process.exit()
