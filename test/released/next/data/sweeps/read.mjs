import assert from 'node:assert'
import { copyFileSync, readFileSync, rmSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { attempt, print, putnext } from '../../../0.3.0/data/commands.mjs'
import { pathsIn } from '../../../0.7.0/data/paths.mjs'

const SWEEP = 'lab sweep lab.yaml --set delay=10ms,20ms --seeds 1 --jobs 1'
const textOf = path => readFileSync(path, 'utf8')

function rowsOf(folder) {
  const [names, ...rows] = textOf(`${folder}/results.csv`)
    .trimEnd()
    .split(/\r?\n/)
    .map(line => line.split(/,(?=(?:[^"]*"[^"]*")*[^"]*$)/))
  return rows.map(cells => Object.fromEntries(names.map((name, at) => [name, cells[at]])))
}

print('inputs.json', JSON.parse(textOf('old/inputs.json')))
await putnext(`${SWEEP} -o new`)
const [before, now] = ['old', 'new'].map(folder => JSON.parse(textOf(`${folder}/sweep.json`)))
const newPaths = new Set(pathsIn(now, ''))
print(
  'fields that a new sweep.json lacks',
  pathsIn(before, '').filter(path => !newPaths.has(path)),
)

// A sweep refuses the runs of another build. But as long as their formats keep their versions, it can read them.
if (before.version === now.version && isDeepStrictEqual(before.formats, now.formats)) {
  copyFileSync('new/sweep.json', 'old/sweep.json')
  rmSync('old/results.csv')
  await putnext(`${SWEEP} -o old`)

  process.env.LOSSY_EVERY = '5'
  const { error } = await attempt(`${SWEEP} -o old`)
  assert.match(error.message, /LOSSY_EVERY/)
}
print('results.csv', rowsOf('old'))
