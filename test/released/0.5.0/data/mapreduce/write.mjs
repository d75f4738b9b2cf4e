// MapReduce jobs: one that is done, one that has failed, and one whose node stops between two of its map tasks.
import { writeFileSync } from 'node:fs'
import { jobSpec, submitJob, watchJob } from 'putnext/mapreduce'
import { node, store } from './site.mjs'

writeFileSync('first', 'tea\t1\nfig\t2\n')
writeFileSync('second', 'tea\t4\n')
writeFileSync('map.sh', '[ "$map_input_file" = first ] || [ -e go ] || sleep 600\ncat\n')

async function submit(name, map, isReached) {
  const spec = jobSpec({ map, reduce: 'sum', inputs: ['first', 'second'], output: name, maps: 1, tries: 1 })
  // Relative paths let the jobs continue in another folder.
  const files = spec.files.map((file, at) => ({ ...file, path: ['first', 'second'][at] }))
  await submitJob(store, 'shop', name, { ...spec, files, output: name, folder: '.' })
  for await (const state of watchJob(store, 'shop', name)) if (isReached?.(state)) break
}
await submit('done', 'cat')
await submit('failed', 'false')
await submit('running', 'sh map.sh', ({ maps }) => maps[0].attempt !== '')
await node.close()
writeFileSync('go', '')
process.exit()
