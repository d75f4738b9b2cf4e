// The files of two arms that the release has run, and its result. formats.test.ts opens them.
import { copyFileSync, writeFileSync } from 'node:fs'
import { attempt } from '../../../0.3.0/data/commands.mjs'

copyFileSync(new URL('../../examples/modules/arm.ts', import.meta.url), 'arm.ts')
copyFileSync(new URL('all-keys.mjs', import.meta.url), 'all-keys.mjs')
const document = await attempt('bench copies --quick --inproc --rounds 2 --arm arm.ts --arm all-keys.mjs')
if (!document.ok) throw new Error(JSON.stringify(document))
writeFileSync('result.json', JSON.stringify(document))
