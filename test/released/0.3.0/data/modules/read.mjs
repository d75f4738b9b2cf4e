import { appendFileSync } from 'node:fs'
import { attempt, print, putnext, runNode, show, showRefusal } from '../commands.mjs'

await show('module verify hop/hop.mjs --trusted release.pub')
await show('module verify old/hop.mjs --trusted release.pub')

// Only the kept versions say that this one is too old.
const { error } = await attempt('node run old.yaml --dry-run')
print('the older version is refused', { code: error.code, versions: error.message.match(/\d+\.\d+\.\d+/g) })
const stop = await runNode('new.yaml')
await stop()

appendFileSync('old/note.mjs', '// changed\n')
await showRefusal('module verify old/hop.mjs --trusted release.pub')
await putnext('module sign old/hop.mjs --key release.key --version 1.2.0 --no-check')
print('the secret key still signs', (await attempt('module verify old/hop.mjs --trusted release.pub')).ok)
