// Users and values of the largest size in a replicated store and in its backup. It ends like a crash.
import { mkdirSync } from 'node:fs'
import { putnext, until } from '../commands.mjs'

mkdirSync('stores/empty', { recursive: true })
await putnext('kv init stores/empty')
const { open } = await import('./site.mjs')
await putnext('cluster found ./n1.sock ./n2.sock')
const store = await open('n1')

// The first user gets into a snapshot, the second stays in the log behind it.
await putnext('user add ./n1.sock alice --group root', 'password of alice\n')
await putnext('group allow ./n1.sock shop stock/ --write')
await store.put('largest', Buffer.alloc(1.5 * 2 ** 20, 'Putnext'))
await until(async () => (await putnext('journal verify stores/n2')).snapshot)
await putnext('user add ./n1.sock bob --group shop', 'password of bob\n')
await putnext('kv save ./n1.sock backup')
process.exit()
