// A recording with the drops of a packet module, and a workload that was cut short. recordings.test.ts opens it.
import assert from 'node:assert'
import { copyFileSync, readFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'
import { putnext } from '../../../0.3.0/data/commands.mjs'

for (const name of ['lab.yaml', 'lossy.mjs']) copyFileSync(new URL(name, import.meta.url), name)
await putnext('lab record lab.yaml --seconds 2 -o lab.jsonl.gz')
const text = gunzipSync(readFileSync('lab.jsonl.gz')).toString()
for (const field of ['"dropped":', '"isCutShort":true']) assert.ok(text.includes(field), field)
