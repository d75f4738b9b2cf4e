// A backup with keys that have a lease, and a restored store that grants no lease yet. It ends like a crash.
import assert from 'node:assert'
import { existsSync } from 'node:fs'
import { Leases } from 'putnext/lease'
import { putnext } from '../../../0.3.0/data/commands.mjs'
import { lab, open } from './site.mjs'

const HOUR_MS = 3_600_000

const store = await open('lost')
await store.put('key/plain', 'without a lease')
for (const hours of [1, 2]) {
  const { lease } = await store.grant({ ttlMs: hours * HOUR_MS, savepoint: false })
  await store.put(`key/für-${hours}h`, Uint8Array.of(0, 10, 255, hours), { lease })
}
await new Leases(store, lab.node('lost').runtime).acquire('held', { ttlMs: HOUR_MS })

await putnext('kv save ./lost.sock backup')
assert.ok(existsSync('backup/leases.jsonl'))
await putnext('kv load ./restored.sock backup --lease-ttl 1h')
process.exit()
