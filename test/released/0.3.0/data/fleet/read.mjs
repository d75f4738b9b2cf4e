import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { READING, setClock } from '../clock.mjs'
import { attempt, print, putnext, runNode, show, showRefusal, textOf, until } from '../commands.mjs'

setClock(READING)
const as = user => (process.env.PUTNEXT_TICKET_DIR = user)
const askShop = async node =>
  print(`shop of ${node}`, await textOf(`curl ${node} https://127.0.0.1:8080/ --trust`))

/** The ports of the writing may be taken here: the files that name them get free ones. */
async function movePorts(...ports) {
  const servers = ports.map(() => createServer().listen(0, '127.0.0.1'))
  await Promise.all(servers.map(server => once(server, 'listening')))
  const free = servers.map(server => server.address().port)
  for (const file of [
    'hub/node.yaml',
    'web1/node.yaml',
    'web2/node.yaml',
    'alice/login.json',
    'carol/login.json',
  ]) {
    const moved = port => free[ports.indexOf(Number(port))] ?? port
    writeFileSync(file, readFileSync(file, 'utf8').replace(/\b\d{5}\b/g, moved))
  }
  await Promise.all(servers.map(server => once(server.close(), 'close')))
  return free
}
const [storePort, authorityPort] = await movePorts(17379, 17443, 17390, 17022)

// The files, before any node has touched them.
await show('audit verify hub/audit --root hub/root.crt --head hub.head')
for (const line of (await textOf('audit show hub/audit --json')).trimEnd().split('\n')) {
  const { number, time, by, proof, action, detail } = JSON.parse(line)
  if (/^(?:centre|authority|console)\./.test(action))
    print('entry', { number, time, by, proof, action, detail })
}
const [transcript] = readdirSync('hub/audit/consoles')
print(
  'transcript',
  createHash('sha256')
    .update(readFileSync(`hub/audit/consoles/${transcript}`))
    .digest('hex'),
)
await show('journal verify hub/data', 'text')

// A node starts from its image while its centre is away.
const stops = [await runNode('web1/node.yaml')]
await askShop('web1')
print('hop limit of web1', (await putnext('node status web1')).network.hopLimit)

// The authority, the tickets and the users.
stops.push(await runNode('hub/node.yaml'))
await show('ca list --all', 'nowMs')
as('carol')
await show('whoami')
print('carol reads', await putnext(`kv get 127.0.0.1:${storePort} stock/apples`))
print('carol may not read', (await attempt(`kv get 127.0.0.1:${storePort} salaries`)).error.code)
print('carol logs in as last time', await putnext('login', 'password of carol\n'), 'serial', 'untilMs')
await showRefusal('login', 'a wrong password\n')
as('alice')
for (const kind of ['user', 'group']) print(`${kind} list`, await putnext(`${kind} list hub -p ${storePort}`))

// The centre's keys. Only the store knows of web3.
const nodes = await until(async () => (await attempt('centre nodes')).result?.nodes)
const { name, labels, packages, version } = nodes.find(node => node.name === 'web3')
print('the absent node', { name, labels, packages, version })
for (const line of ['config export', 'config history', 'config history --change 2', 'upgrade history'])
  await show(line)
const { proposals } = await putnext('config proposals')
print('proposals', proposals)
await show('upgrade start hop-2.0.0.tgz', 'startedMs', 'endedMs')

// A second person approves the proposal.
as('bob')
await putnext(`login 127.0.0.1:${authorityPort} --root hub/root.crt --user bob`, 'password of bob\n')
await putnext('centre forget web3')
await putnext(`config approve ${proposals[0].id}`)

// A new node joins with the open code, and gets its values and its package from the store.
const join = `node join 127.0.0.1:${authorityPort} --root hub/root.crt --file web2/node.yaml`
await putnext(`${join} --code ${readFileSync('web2/code', 'utf8')}`)
stops.push(await runNode('web2/node.yaml'))
await putnext('centre status --nodes 2 --wait 2m')
await askShop('web2')
print('hosts of web2', (await putnext('node status web2')).hosts)

for (const stop of stops) await stop()
const { node, first, fault } = await putnext('audit verify hub/audit --root hub/root.crt --head hub.head')
print('the audit log goes on', { node, first, fault })
