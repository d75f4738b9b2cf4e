// An authority's state, certificates, tickets, users, a centre's keys, packages, images, an audit log and a transcript.
import { copyFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { setClock, WRITING } from '../clock.mjs'
import { newModule, putnext, runNode, textOf } from '../commands.mjs'

setClock(WRITING)
const example = name => new URL(`../../examples/${name}`, import.meta.url)
for (const name of ['hub', 'web1', 'web2', 'web3']) {
  mkdirSync(name)
  copyFileSync(new URL(`${name}.yaml`, import.meta.url), `${name}/node.yaml`)
}
await putnext('ca init hub/ca --name shop')
rmSync('hub/ca/root.key')
await putnext('ca issue node hub --for 127.0.0.1 --ca hub/ca -o hub')
await putnext('module keygen --key release.key --no-password')
const stopHub = await runNode('hub/node.yaml')

const users = { alice: 'root', bob: 'root', carol: 'shop' }
for (const [user, group] of Object.entries(users))
  await putnext(`user add hub ${user} --group ${group} -p 17379`, `password of ${user}\n`)
await putnext('group allow hub shop stock/ --write -p 17379')
await putnext('user enforce hub on -p 17379')
await putnext('kv put hub stock/apples 12 -p 17379')
for (const user of ['carol', 'alice']) {
  process.env.PUTNEXT_TICKET_DIR = user
  await putnext(`login 127.0.0.1:17443 --root hub/root.crt --user ${user}`, `password of ${user}\n`)
}

const join = async name => {
  const { code } = await putnext(`ca code ${name} --group web`)
  await putnext(`node join 127.0.0.1:17443 --root hub/root.crt --code ${code} --file ${name}/node.yaml`)
}
await join('web1')
writeFileSync('web2/code', (await putnext('ca code web2 --group web')).code)

const stopWeb = await runNode('web1/node.yaml')
await putnext('centre status --nodes 1 --wait 2m')
for (const name of ['shop.mjs', 'shop-1.0.0.mjs', 'shop-1.1.0.mjs'])
  copyFileSync(example(`upgrades/${name}`), name)
await newModule('hop')
await putnext('upgrade pack hop --version 2.0.0 --key release.key')
for (const version of ['1.0.0', '1.1.0'])
  await putnext(`upgrade pack shop-${version}.mjs --name shop --version ${version} --key release.key`)
await putnext('upgrade start shop-1.0.0.tgz')
await putnext('config label web1 site=berlin')
await putnext('config set site=berlin limits.ttl=32 -m Grüße')
await putnext('config set group=web services.own.shop=package:shop --wait')
await putnext('upgrade start shop-1.1.0.tgz --watch 1s')

// With a second node, a change for all is only proposed. That node is then revoked, and stays absent.
await join('web3')
const stopOther = await runNode('web3/node.yaml')
await putnext('centre status --nodes 2 --wait 2m')
await putnext('config set all hosts.db=[10.0.0.9]')
await stopOther()
await putnext('ca revoke web3 --reason key-compromise')
await textOf('console 127.0.0.1:17022 -- echo recorded')

writeFileSync('hub.head', await textOf('audit head hub'))
await stopWeb()
await stopHub()
for (const name of ['hop', 'shop.mjs', 'shop-1.0.0.mjs', 'shop-1.1.0.mjs', 'release.key'])
  rmSync(name, { recursive: true })
