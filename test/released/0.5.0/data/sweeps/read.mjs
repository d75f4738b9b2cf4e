import { readFileSync } from 'node:fs'
import { attempt, print, putnext } from '../../../0.3.0/data/commands.mjs'

const SWEEP = 'lab sweep lab.yaml --set delay=10ms,40ms --seeds 1 --jobs 1'
const textOf = path => readFileSync(path, 'utf8')
const columnsOf = folder => textOf(`${folder}/results.csv`).split(/\r?\n/)[0].split(',')

// Results of different versions or seeds are never mixed.
const table = textOf('old/results.csv')
const { code, message } = (await attempt(`${SWEEP} -o old`)).error
print('the old folder is refused', { code, isRecognized: /another sweep/.test(message) })
print('its table is kept', textOf('old/results.csv') === table)

await putnext(`${SWEEP} -o new --beside old/results.csv`)
print(
  'columns that a new table lacks',
  columnsOf('old').filter(name => !columnsOf('new').includes(name)),
)
for (const plot of ['iperf-bitsPerSecond', 'ping-p50Ms'])
  print(`${plot} has the old curve`, textOf(`new/${plot}.svg`).includes('old/results.csv'))
