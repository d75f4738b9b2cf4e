// A script that selects from the old time series by name finds the same in a new one.
import assert from 'node:assert'
import { readFileSync } from 'node:fs'
import { print, putnext } from '../../../0.3.0/data/commands.mjs'

function namesIn(path) {
  const [columns, ...rows] = readFileSync(path, 'utf8')
    .trimEnd()
    .split(/\r?\n/)
    .map(line => line.split(','))
  const valuesOf = column => [...new Set(rows.map(cells => cells[columns.indexOf(column)]))].sort()
  return { columns, metrics: valuesOf('metric'), flows: valuesOf('flow') }
}

await putnext('lab record lab.yaml --seconds 2 -o new.csv')
const [before, now] = ['old.csv', 'new.csv'].map(namesIn)
assert.ok(before.flows.includes('bulk[1]'))
for (const [kind, names] of Object.entries(before))
  print(
    `${kind} that a new file has too`,
    names.filter(name => now[kind].includes(name)),
  )
