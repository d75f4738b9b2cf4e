// The recordings of a lab and of putnext/simulate. recordings.test.ts opens them.
import { copyFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { simulate } from 'putnext/simulate'
import { putnext } from '../../../0.3.0/data/commands.mjs'

copyFileSync(new URL('lab.yaml', import.meta.url), 'lab.yaml')
await putnext('lab record lab.yaml --seconds 1.5 -o lab.jsonl.gz')

writeFileSync('web.cjs', "require('node:http').createServer((_, response) => response.end('hi')).listen(80)")
writeFileSync('client.cjs', "exports.get = async () => (await fetch('http://web/')).text()")
await simulate({ record: true }, async sim => {
  const web = await sim.host('web', './web.cjs')
  const client = await sim.host('client', './client.cjs')
  await client.run(({ get }) => get())
  await sim.partition(web, client)
})
const recording = readdirSync('.putnext').find(name => name.endsWith('.jsonl.gz'))
renameSync(`.putnext/${recording}`, 'simulated.jsonl.gz')
rmSync('.putnext', { recursive: true })
