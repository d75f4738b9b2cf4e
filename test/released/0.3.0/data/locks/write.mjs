// The hosts that hold locks of a file server. It ends like a crash.
import { mkdirSync, writeFileSync } from 'node:fs'
import { serve } from './site.mjs'

mkdirSync('exported')
writeFileSync('exported/notes.txt', 'locked')
const lock = await serve()
process.exit((await lock(false)) === 'GRANTED' ? 0 : 1)
