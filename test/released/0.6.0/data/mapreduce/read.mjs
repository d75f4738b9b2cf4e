import assert from 'node:assert'
import { existsSync, readFileSync } from 'node:fs'
import { watchJob } from 'putnext/mapreduce'
import { print } from '../../../0.3.0/data/commands.mjs'
import { JOBS, node, store } from './site.mjs'

for (const name of JOBS) {
  let last
  for await (last of watchJob(store, 'shop', name));
  const partOf = at => readFileSync(`${name}/part-0000${at}`, 'utf8')
  const output = existsSync(name) ? [0, 1].map(partOf) : null
  assert.equal(output !== null, name === 'intact', `${name}: ${last.problem}`)
  const cause = /[\w.-]+ has changed|has \d+ bytes, but its task wrote \d+/.exec(last.problem)?.[0] ?? null
  print(name, { phase: last.phase, cause, output })
}
await node.close()
process.exit()
