// Jobs whose node stops between their two map tasks. Then a file of each job but the first is changed, which only the
// stored versions of the sources and the stored sizes of the parts can reveal.
import { readdirSync, truncateSync, writeFileSync } from 'node:fs'
import { relative } from 'node:path'
import { jobSpec, submitJob, watchJob } from 'putnext/mapreduce'
import { JOBS, node, store } from './site.mjs'

const SCRIPT = '[ "$map_input_file" = first ] || [ -e go ] || sleep 600\ncat\n'

// Relative paths let the jobs continue in another folder.
const movable = files => files.map(file => ({ ...file, path: relative('.', file.path) }))

writeFileSync('first', 'tea\t1\nfig\t2\n')
for (const name of JOBS) {
  writeFileSync(`${name}.txt`, 'tea\t4\n')
  writeFileSync(`${name}.sh`, SCRIPT)
  const inputs = ['first', `${name}.txt`]
  const spec = jobSpec({ map: `sh ${name}.sh`, inputs, output: name, maps: 1, reduces: 0, tries: 1 })
  const code = { ...spec.code, files: movable(spec.code.files) }
  await submitJob(store, 'shop', name, {
    ...spec,
    files: movable(spec.files),
    code,
    output: name,
    folder: '.',
  })
  for await (const { maps } of watchJob(store, 'shop', name)) if (maps[0].attempt !== '') break
}
await node.close()

writeFileSync('go', '')
writeFileSync('new-input.txt', 'tea\t5\n')
writeFileSync('new-code.sh', SCRIPT.replace('600', '601'))
const draft = 'cut-part.cut-part.part'
truncateSync(`${draft}/${readdirSync(draft).find(name => name.startsWith('part-00000'))}`, 6)
process.exit()
