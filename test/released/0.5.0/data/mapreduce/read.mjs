import { existsSync, readFileSync } from 'node:fs'
import { watchJob } from 'putnext/mapreduce'
import { print } from '../../../0.3.0/data/commands.mjs'
import { node, store } from './site.mjs'

for (const name of ['done', 'failed', 'running']) {
  let last
  for await (last of watchJob(store, 'shop', name));
  const { phase, problem, maps, progress } = last
  const output = existsSync(name) ? readFileSync(`${name}/part-00000`, 'utf8') : null
  print(name, { phase, problem, maps: maps.length, total: progress.total, output })
}
await node.close()
process.exit()
