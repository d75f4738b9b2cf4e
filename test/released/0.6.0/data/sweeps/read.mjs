import assert from 'node:assert'
import { copyFileSync, readFileSync, rmSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { print, putnext } from '../../../0.3.0/data/commands.mjs'

const SWEEP = 'lab sweep lab.yaml --set delay=10ms,40ms --seeds 1 --jobs 1'
const TABLES = ['results.csv', 'flows.csv', 'links.csv', 'totals.csv']
const textOf = path => readFileSync(path, 'utf8')

function rowsOf(path) {
  const [names, ...rows] = textOf(path)
    .trimEnd()
    .split(/\r?\n/)
    .map(line => line.split(/,(?=(?:[^"]*"[^"]*")*[^"]*$)/))
  return rows.map(cells => Object.fromEntries(names.map((name, at) => [name, cells[at]])))
}

function formatsOf(folder) {
  const { version, formats } = JSON.parse(textOf(`${folder}/sweep.json`))
  return { version, formats }
}

await putnext(`${SWEEP} -o new --beside old/links.csv --beside old/totals.csv`)
for (const table of TABLES) {
  const [[before], [now]] = ['old', 'new'].map(folder => rowsOf(`${folder}/${table}`))
  print(
    `columns that a new ${table} lacks`,
    Object.keys(before).filter(name => !(name in now)),
  )
}
print('the plot of links has the old curve', textOf('new/link-usePercent.svg').includes('old/links.csv'))
print('the plot of totals has the old curve', textOf('new/total-jainIndex.svg').includes('old/totals.csv'))
const sizes = rowsOf('new/flows.csv').flatMap(({ flow, sizeBytes }) => (flow === 'short' ? sizeBytes : []))
assert.equal(sizes.length, 6)
print(
  'sizes that the table does not have',
  sizes.filter(size => !['1000', '5000'].includes(size)),
)

// A sweep refuses the runs of another release. But as long as their formats keep their versions, it can read them.
if (isDeepStrictEqual(formatsOf('old'), formatsOf('new'))) {
  copyFileSync('new/sweep.json', 'old/sweep.json')
  for (const table of TABLES) rmSync(`old/${table}`)
  await putnext(`${SWEEP} -o old`)
}
assert.match(rowsOf('old/results.csv')[0].verdict, /skipped/)
for (const table of TABLES) print(table, rowsOf(`old/${table}`))
