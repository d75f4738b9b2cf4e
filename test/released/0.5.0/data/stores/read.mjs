import { readFileSync } from 'node:fs'
import { print, putnext, show } from '../../../0.3.0/data/commands.mjs'
import { open } from './site.mjs'

await show('kv id ./n1.sock')
await show('kv id ./restored.sock')
await putnext('kv load ./empty.sock second')
await show('kv id ./empty.sock', 'id')
for (const name of ['n1', 'restored', 'empty']) {
  const { values } = await (await open(name)).list('work/')
  print(
    `the work in ${name}`,
    values.map(({ key }) => key),
  )
}

for (const name of ['n1', 'other']) await show(`txn list ./${name}.sock`)

const store = await open('n1')
const holders = JSON.parse(readFileSync('holders.json', 'utf8'))
const holderOf = name => ({
  lease: BigInt(holders[name].lease),
  cookie: Uint8Array.from(holders[name].cookie),
})
for (const name of ['committed', 'rolled-back'])
  print(`the refusal of a second release of "${name}"`, await store.api.release(holderOf(name)))
for (const name of ['holding', 'displaced']) {
  const writing = store.under(holderOf(name)).put('late', name)
  print(
    `a write of "${name}"`,
    await writing.then(
      () => 'done',
      error => error.reason,
    ),
  )
}
process.exit()
