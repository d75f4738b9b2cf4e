import { print, putnext, show } from '../commands.mjs'
import { open } from './site.mjs'

await putnext('kv load ./empty.sock backup')
for (const name of ['n2', 'empty']) {
  const { value } = await (await open(name)).get('largest')
  print(`the largest value of ${name} is whole`, Buffer.alloc(1.5 * 2 ** 20, 'Putnext').equals(value))
  await show(`user list ./${name}.sock`)
  await show(`group list ./${name}.sock`)
}
process.exit()
