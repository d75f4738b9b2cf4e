// What restores a centre: the authority's folder, and a backup with the centre's mark. Beside them, the marked folder
// that a killed "kv save" leaves.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync, existsSync, readdirSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { fileURLToPath } from 'node:url'
import { setClock, WRITING } from '../../../0.3.0/data/clock.mjs'
import { putnext, runNode, until } from '../../../0.3.0/data/commands.mjs'

setClock(WRITING)
copyFileSync(new URL('hub.yaml', import.meta.url), 'hub.yaml')
await putnext('ca init --name shop')
await putnext('ca issue node hub --for 127.0.0.1')
await putnext('ca issue person alice')
let stop = await runNode('hub.yaml')
await putnext('ca revoke ./alice.crt --reason key-compromise')
await stop()

// The tables now name two authorities, and a revocation by the former one.
await putnext('ca init --renew')
rmSync('ca/root.key')
stop = await runNode('hub.yaml')
await putnext('config set web1 limits.ttl=32')
await putnext('kv put hub stock/apples 12')
await putnext('user add hub bob --group shop', 'password of bob\n')
await putnext('kv save hub whole')
await stop()
rmSync('data', { recursive: true })

// This control port never answers, so the command is still at work when it is killed.
await once(createServer().listen('silent.sock'), 'listening')
const main = fileURLToPath(new URL('dist/cli/main.js', import.meta.resolve('putnext/package.json')))
const saving = spawn(process.execPath, [main, 'kv', 'save', './silent.sock', 'killed'])
const isLog = name => /^log-\d+$/.test(name)
await until(() => existsSync('killed.partial') && readdirSync('killed.partial').some(isLog))
saving.kill('SIGKILL')
await once(saving, 'exit')
process.exit()
