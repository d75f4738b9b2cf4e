import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { READING, setClock } from '../../../0.3.0/data/clock.mjs'
import { attempt, print, putnext, runNode, show } from '../../../0.3.0/data/commands.mjs'

setClock(READING)

// The store is restored before the authority and the centre use it.
writeFileSync('store.yaml', readFileSync('hub.yaml', 'utf8').replace(/^ {2}(authority|centre).*\n/gm, ''))
let stop = await runNode('store.yaml')
const { code, message } = (await attempt('kv load hub killed.partial')).error
print('the marked folder is refused', { code, isIncomplete: /incomplete/.test(message) })
await show('kv load hub whole', 'revision')
await show('kv list hub', 'revision', 'createRevision', 'modRevision')
await show('user list hub')
await putnext('kv save hub killed')
print('the next backup replaces the marked folder', !existsSync('killed.partial'))
await stop()

stop = await runNode('hub.yaml')
await show('config export')
await show('ca list --all', 'nowMs')
await stop()
