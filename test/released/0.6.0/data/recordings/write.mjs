// A recording with names of flows, a failed module and a verdict, and the time series of the same lab.
// recordings.test.ts opens the recording.
import assert from 'node:assert'
import { copyFileSync, readFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'
import { putnext } from '../../../0.3.0/data/commands.mjs'

for (const name of ['lab.yaml', 'broken.mjs']) copyFileSync(new URL(name, import.meta.url), name)
for (const name of ['lab.jsonl.gz', 'old.csv']) await putnext(`lab record lab.yaml --seconds 2 -o ${name}`)
const text = gunzipSync(readFileSync('lab.jsonl.gz')).toString()
for (const field of ['flow', 'failedModules', 'deviation']) assert.ok(text.includes(`"${field}":`), field)
