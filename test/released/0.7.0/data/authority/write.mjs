// A CA's receipts for revocation lists, and the number of its last list. web1 has confirmed a list, but not the
// last one. web2 has never run, and the others are revoked.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { setClock, WRITING } from '../../../0.3.0/data/clock.mjs'
import { putnext, runNode, until } from '../../../0.3.0/data/commands.mjs'
import { AHEAD, start } from './site.mjs'

const confirmedBy = node =>
  until(async () => !(await putnext('ca list --node ./hub.sock')).unconfirmed.some(one => one.name === node))

setClock(WRITING)
await putnext('ca init ca --name shop')
rmSync('ca/root.key')
await putnext('ca issue node hub --for 127.0.0.1 -o hub')
const hub = await start({ kernel: true })
const names = ['web1', 'web2', 'web3', 'web4']
for (const name of names) {
  mkdirSync(name)
  writeFileSync(`${name}/node.yaml`, `version: 1\nname: ${name}\n`)
  const { code } = await putnext(`ca code ${name} --node ./hub.sock`)
  await putnext(`node join 127.0.0.1:17443 --root hub/root.crt --code ${code} --file ${name}/node.yaml`)
}
await putnext('ca revoke web4 --node ./hub.sock')
const stop = await runNode('web1/node.yaml')
await confirmedBy('web1')
await stop()

setClock(AHEAD)
await putnext('ca revoke web3 --reason key-compromise --node ./hub.sock')
await confirmedBy('hub')
await hub.close()
// The node's copy of the list would give the CA that number again.
rmSync('hub/hub.crt.revoked')
for (const name of names) rmSync(name, { recursive: true })
process.exit()
