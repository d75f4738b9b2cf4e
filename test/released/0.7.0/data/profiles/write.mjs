// The profile of `copies -o`, which users' scripts read.
import { writeFileSync } from 'node:fs'
import { profile } from './site.mjs'

writeFileSync('old.json', await profile('old.json'))
