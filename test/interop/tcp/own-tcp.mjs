// Runs in a namespace of its own: a node with the minimal TCP behind a TUN device, against curl and the kernel's sockets.
import { execFile } from 'node:child_process'
import { createHash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import http from 'node:http'
import { buffer } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { createAgent, createServer, serve } from 'putnext/net'
import { checkNodeConfig, Node } from 'putnext/node'

const page = randomBytes(400_000)
/** @param {Buffer} bytes */
const digest = bytes => createHash('sha256').update(bytes).digest('hex')
/** @param {number} net @param {object} [keys] */
const link = (net, keys) => ({
  name: `tun${net}`,
  driver: 'tun',
  addresses: [`10.9.${net}.2/24`, `fd09:${net}::2/64`],
  kernel: { addresses: [`10.9.${net}.1/24`, `fd09:${net}::1/64`] },
  ...keys,
})
const node = await Node.start(
  checkNodeConfig({
    version: 1,
    name: 'n',
    seed: 1,
    modules: [process.argv[2]],
    replace: { tcp: 'mini-tcp' },
    links: [link(1, { offload: 'off', modules: [{ impair: { loss: '2%' } }] }), link(2)],
  }),
)
node.loop.hold()

/** @param {http.IncomingMessage} request @param {http.ServerResponse} response */
const answer = async (request, response) => {
  const body = await buffer(request)
  response.end(request.method === 'GET' ? page : digest(body))
}
await once(serve(http.createServer(answer), createServer(node)).listen(80), 'listening')
await once(http.createServer(answer).listen(80), 'listening')

/** @param {string} host @param {Buffer} [body] */
async function curl(host, body) {
  const words = ['-sS', '--noproxy', '*', ...(body ? ['--data-binary', '@-'] : []), `http://${host}/`]
  const running = promisify(execFile)('curl', words, { encoding: 'buffer' })
  running.child.stdin?.end(body)
  return (await running).stdout
}

/** @param {string} host @param {Buffer} [body] */
async function ask(host, body) {
  const request = http.request({ host, method: body ? 'POST' : 'GET', agent: createAgent(node) }).end(body)
  return buffer((await once(request, 'response'))[0])
}

/** @param {(host: string, body?: Buffer) => Promise<Buffer>} get @param {string} host */
const isRight = async (get, host) => {
  const [got, posted] = await Promise.all([get(host), get(host, page)])
  return got.equals(page) && String(posted) === digest(page)
}
/** @param {string} link @returns {Record<string, number>} the counters of the instance below IP */
const countersOf = link => node.plumbing().find(({ name }) => name === link)?.instances[1]?.counters ?? {}

const [server, client] = await Promise.all([isRight(curl, '10.9.1.2'), isRight(ask, '10.9.1.1')])
const offload = (await isRight(curl, '[fd09:2::2]')) && (await isRight(ask, '10.9.2.1'))
const { 'in-lost': lostIn = 0, 'out-lost': lostOut = 0 } = countersOf('tun1')
const hasLoss = lostIn > 0 && lostOut > 0
const hasGso = Number(countersOf('tun2')['rx-super']) > 0
const malformed = node.counters()['tcp']?.['malformed']
const failed = node.failedModules()
console.log(JSON.stringify({ server, client, offload, hasLoss, hasGso, malformed, failed }))
await node.kill()
process.exit()
