// The fields that this set adds are in the old recording, and still in a new one.
import { readFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'
import { print, putnext } from '../../../0.3.0/data/commands.mjs'
import { pathsIn } from '../../../0.7.0/data/paths.mjs'

const linesOf = path =>
  gunzipSync(readFileSync(path))
    .toString()
    .trimEnd()
    .split('\n')
    .map(line => JSON.parse(line))

await putnext('lab record lab.yaml --seconds 2 -o new.jsonl.gz')
const [before, now] = ['lab.jsonl.gz', 'new.jsonl.gz'].map(
  path => new Set(linesOf(path).flatMap(line => pathsIn(line, line.type ?? 'header'))),
)
print('types', [...new Set(linesOf('lab.jsonl.gz').map(({ type }) => type ?? 'header'))].sort())
print(
  'the new fields',
  [...before].filter(path => /\.(dropped|isCutShort)$/.test(path) && now.has(path)).sort(),
)
