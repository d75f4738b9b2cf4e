// A script that selects from the old profile finds the same fields in a new one, and the same figures for its program.
import assert from 'node:assert'
import { readFileSync } from 'node:fs'
import { print } from '../../../0.3.0/data/commands.mjs'
import { pathsIn } from '../paths.mjs'
import { profile } from './site.mjs'

const figuresOf = ({ version, payload, places, kernel }) => ({
  version,
  payload,
  places: places.filter(({ kind }) => kind === 'program'),
  kernel: kernel.map(({ channel, direction, bytes }) => `${channel} ${direction} ${bytes}`).sort(),
})

const [before, now] = [readFileSync('old.json', 'utf8'), await profile('new.json')].map(text =>
  JSON.parse(text),
)
print('the old profile', figuresOf(before))
print('a new profile', figuresOf(now))
const [oldPaths, newPaths] = [before, now].map(one => new Set(pathsIn(one, '')))
assert.ok(oldPaths.has('.places[].perByte') && oldPaths.has('.kernel[].channel'))
print(
  'fields that a new profile lacks',
  [...oldPaths].filter(path => !newPaths.has(path)),
)
