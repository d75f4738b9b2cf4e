/** RFC 9525 §6.1.1: a client checks the name that it called, not the address that the name led to. */
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { get } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Agent, fetch } from 'undici'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { COMMANDS, GROUPS } from '../../src/entry/commands.ts'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { connect, createAgent, createUndiciConnector } from '../../src/stack/socket/net/net.ts'
import { runLine, type Said } from '../support/cli/run-line.ts'
import { TestAuthority } from '../support/trust.ts'
import { until } from '../support/until.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-names-'))
const env = { PUTNEXT_STATE_DIR: directory }
const stop = new AbortController()
let ended: Promise<Said>

/** Both names lead to the node, whose certificate has only the first, and no address. */
const config = {
  ...{ version: 1, name: 'n1', arena: { size: '8MiB' } },
  hosts: { 'shop.example': ['127.0.0.1'], 'payroll.example': ['127.0.0.1'] },
  trust: new TestAuthority().config('n1', { names: ['shop.example'] }),
}

const run = (line: string, signal = new AbortController().signal): Promise<Said> =>
  runLine({ commands: COMMANDS, groups: GROUPS }, line, { env, signal })

beforeAll(async () => {
  vi.stubEnv('PUTNEXT_STATE_DIR', directory)
  const services = {
    echo: true,
    rpcbind: true,
    files: { directory: '.', port: 443 },
    store: { directory: 'data' },
  }
  writeFileSync(join(directory, 'n1.yaml'), JSON.stringify({ ...config, services }))
  ended = run(`node run ${join(directory, 'n1.yaml')}`, stop.signal)
  await until(async () => (await run('kv put n1 k v')).code === 0, 'the node runs')
})
afterAll(async () => {
  stop.abort()
  await ended
  vi.unstubAllEnvs()
  rmSync(directory, { recursive: true })
})

it.each([
  'curl n1 --trust -f https://NAME/n1.yaml',
  'nc n1 --trust NAME 7',
  'kv get NAME k --node n1',
  'rpc info NAME --node n1',
])('%s', async line => {
  const outcomes: boolean[] = []
  for (const name of ['shop.example', 'payroll.example', 'localhost'])
    outcomes.push((await run(line.replace('NAME', name))).code === 0)
  expect(outcomes).toEqual([true, false, true])
})

it.each(['curl n1 --trust https://payroll.example/', 'nc n1 --trust payroll.example 7'])(
  '%s gives the reason',
  async line => {
    expect((await run(line)).stderr).toMatch(/the certificate of "n1" .*payroll.example/)
  },
)

it("a service's sockets, and node:http and fetch over them", async () => {
  const services = { echo: true, files: { directory: '.', port: 80 } }
  const node = await Node.start(checkNodeConfig({ ...config, control: false, services }), {
    directory,
  })
  const stack = { runtime: node.runtime, hosts: config.hosts, service: 'own' }
  const dispatcher = new Agent({ connect: createUndiciConnector(stack) })
  const echo = async (host: string): Promise<string> => {
    const socket = connect(stack, { host, port: 7 })
    socket.write('hello')
    const answer = await once(socket, 'data').then(String, ({ code }) => code)
    socket.destroy()
    return answer
  }
  const viaHttp = (host: string) =>
    once(get(`http://${host}/n1.yaml`, { agent: createAgent(stack) }), 'response').then(
      ([response]) => response.resume().statusCode,
      ({ code }) => code,
    )
  const viaFetch = (host: string) =>
    fetch(`http://${host}/n1.yaml`, { dispatcher, method: 'HEAD' }).then(
      ({ status }) => status,
      ({ cause }) => cause.code,
    )
  const call = (host: string) => Promise.all([echo(host), viaHttp(host), viaFetch(host)])
  expect(await call('shop.example')).toEqual(['hello', 200, 200])
  expect(await call('payroll.example')).toEqual(['EACCES', 'EACCES', 'EACCES'])
  await dispatcher.destroy()
  await node.close()
})
