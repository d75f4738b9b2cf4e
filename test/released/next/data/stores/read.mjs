import { Leases } from 'putnext/lease'
import { print, putnext } from '../../../0.3.0/data/commands.mjs'
import { lab, open } from './site.mjs'

await putnext('kv load ./empty.sock backup --lease-ttl 0')
for (const name of ['restored', 'empty']) {
  const store = await open(name)
  const listed = (await putnext(`lease list ./${name}.sock`)).leases
  for (const { key, value } of (await store.list('key/')).values) {
    const ttlSeconds = listed.find(({ keys }) => keys.includes(key))?.ttlSeconds ?? null
    print(`${name}: ${key}`, { value: Buffer.from(value).toString('hex'), ttlSeconds })
  }
  // "restored" grants no lease for an hour, and "empty" only keeps the saved holder.
  const leases = new Leases(store, lab.node(name).runtime)
  for (const lease of ['held', 'free'])
    print(
      `${name}: the lease ${lease}`,
      await leases.hold(lease, async () => 'granted', { waitMs: 0 }).catch(error => error.code),
    )
}
process.exit()
