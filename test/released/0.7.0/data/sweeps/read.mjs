import assert from 'node:assert'
import { copyFileSync, readFileSync, rmSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { print, putnext } from '../../../0.3.0/data/commands.mjs'

const SWEEP = 'lab sweep lab.yaml --set queue=100,200 --seeds 1 --jobs 1'
const textOf = path => readFileSync(path, 'utf8')

function rowsOf(folder) {
  const [names, ...rows] = textOf(`${folder}/results.csv`)
    .trimEnd()
    .split(/\r?\n/)
    .map(line => line.split(/,(?=(?:[^"]*"[^"]*")*[^"]*$)/))
  return rows.map(cells => Object.fromEntries(names.map((name, at) => [name, cells[at]])))
}

function formatsOf(folder) {
  const { version, formats } = JSON.parse(textOf(`${folder}/sweep.json`))
  return { version, formats }
}

await putnext(`${SWEEP} -o new`)
const [before, now] = ['old', 'new'].map(folder => Object.keys(rowsOf(folder)[0]))
assert.ok(before.includes('late') && before.some(name => name.startsWith('limit.')))
print(
  'columns that a new results.csv lacks',
  before.filter(name => !now.includes(name)),
)

// A sweep refuses the runs of another release. But as long as their formats keep their versions, it can read them.
if (isDeepStrictEqual(formatsOf('old'), formatsOf('new'))) {
  copyFileSync('new/sweep.json', 'old/sweep.json')
  for (const name of ['results.csv', 'index.html']) rmSync(`old/${name}`)
  await putnext(`${SWEEP} -o old`)
}
assert.match(textOf('old/index.html'), /same runs/, 'the hashes of the traces were not read')
print('results.csv', rowsOf('old'))
