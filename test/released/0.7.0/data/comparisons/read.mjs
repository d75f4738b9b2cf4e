// A script that selects from the old document finds the same fields in a new one.
import assert from 'node:assert'
import { readFileSync } from 'node:fs'
import { print } from '../../../0.3.0/data/commands.mjs'
import { pathsIn } from '../paths.mjs'
import { compare } from './site.mjs'

await compare('new.json')
const [before, now] = ['old.json', 'new.json'].map(name => JSON.parse(readFileSync(name, 'utf8')))
// The description of the machine has fields that only some machines have.
const [oldPaths, newPaths] = [before, now].map(one => new Set(pathsIn({ ...one, machine: null }, '')))
assert.ok(oldPaths.has('.changes.cpuMs.verdict') && oldPaths.has('.places[].before.perByte'))
print('the version', now.version)
print(
  'fields that a new document lacks',
  // The keys of `cpuMsByProcess` are data: the processes that were alive at a sample.
  [...oldPaths].filter(path => !newPaths.has(path) && !path.includes('.cpuMsByProcess.')),
)
