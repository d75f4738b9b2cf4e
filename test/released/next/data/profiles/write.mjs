// The profile of 0.7.0's program, which now has `housekeepingBytes`.
import assert from 'node:assert'
import { writeFileSync } from 'node:fs'
import { profile } from '../../../0.7.0/data/profiles/site.mjs'

const text = await profile('old.json')
assert.ok('housekeepingBytes' in JSON.parse(text))
writeFileSync('old.json', text)
