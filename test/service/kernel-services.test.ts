import { createSocket } from 'node:dgram'
import { Resolver } from 'node:dns/promises'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { connectStore } from '../../src/distributed/store/index.ts'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { Zone } from '../../src/features/naming/service/dns/zone.ts'
import { DnsServer } from '../../src/node/dns/server.ts'
import { kernelHost } from '../../src/stack/kernel/host.ts'
import { freePort } from '../support/free-port.ts'

const configOf = (services: object) =>
  checkNodeConfig({ version: 1, name: 'n1', hosts: { web: ['10.0.0.7'] }, services })

describe("services on the kernel's sockets", () => {
  let directory: string
  let node: Node | undefined
  const start = async (services: object): Promise<Node> => {
    node = await Node.start(configOf(services), { directory })
    return node
  }
  const onKernel = async () => ({ kernel: true, port: await freePort() })

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-kernel-'))
  })
  afterEach(async () => {
    expect((await node?.close())?.arenaWhole).not.toBe(false)
    node = undefined
    rmSync(directory, { recursive: true, force: true })
  })

  it('echo answers on TCP and UDP there and not on the node, and an end frees the port', async () => {
    const echo = await onKernel()
    const { network } = await start({ echo })
    const stream = connect(echo.port, '127.0.0.1').on('error', () => {})
    stream.write('hello')
    expect(String((await once(stream, 'data'))[0])).toBe('hello')
    const datagrams = createSocket('udp4')
    datagrams.send('hello', echo.port, '127.0.0.1')
    expect(String((await once(datagrams, 'message'))[0])).toBe('hello')
    datagrams.close()
    await expect(network.openStream({ address: '127.0.0.1', port: echo.port })).rejects.toMatchObject({
      code: 'ERR_CONN_REFUSED',
    })
    await node!.close()
    await start({ echo })
  })

  it('files and DNS answer the clients of Node, at the address that is given', async () => {
    const files = { ...(await onKernel()), address: '127.0.0.2', directory: '.' }
    const dns = await onKernel()
    const content = 'putnext '.repeat(500_000)
    writeFileSync(join(directory, 'large'), content)
    await start({ files, dns })
    expect((await (await fetch(`http://127.0.0.2:${files.port}/large`)).text()) === content).toBe(true)
    await expect(fetch(`http://127.0.0.1:${files.port}/large`)).rejects.toThrow()
    const resolver = new Resolver()
    resolver.setServers([`127.0.0.1:${dns.port}`])
    expect(await resolver.resolve4('web.lan')).toEqual(['10.0.0.7'])
  })

  it('a forwarded answer of DNS has the id of its question', async () => {
    const dns = await onKernel()
    await start({ dns })
    await using kernel = kernelHost({})
    const zone = new Zone({ domain: 'other', ttl: 5, names: null, addresses: () => [], hosts: () => ({}) })
    const port = await freePort()
    const forwarder = new DnsServer(kernel, {
      zone,
      port,
      forward: [{ address: '127.0.0.1', port: dns.port }],
    })
    try {
      const resolver = new Resolver()
      resolver.setServers([`127.0.0.1:${port}`])
      expect(await resolver.resolve4('web.lan')).toEqual(['10.0.0.7'])
    } finally {
      forwarder.close()
    }
  })

  it('a store is reached there and on the node, and by the interface of etcd', async () => {
    const store = { ...(await onKernel()), directory: 'data' }
    const etcd = { ...(await onKernel()), address: '127.0.0.1' }
    await start({ store, etcd })
    const body = JSON.stringify({ key: btoa('k'), value: btoa('v') })
    expect((await fetch(`http://127.0.0.1:${etcd.port}/v3/kv/put`, { method: 'POST', body })).status).toBe(
      200,
    )
    await using kernel = kernelHost({})
    for (const host of [kernel, node!]) {
      const client = await connectStore(host, { address: '127.0.0.1', port: store.port })
      expect(await client.get('k')).toMatchObject({ value: new TextEncoder().encode('v') })
      await client.close()
    }
  })

  it('a node does not start if a port of the machine is taken', async () => {
    const port = await freePort()
    const other = createServer().listen(port, '127.0.0.1')
    await once(other, 'listening')
    for (const services of [{ echo: { kernel: true, tcp: port } }, { iperf: { kernel: true, port } }])
      await expect(start(services)).rejects.toMatchObject({ code: 'ERR_ADDR_IN_USE' })
    other.close()
  })

  it('an address without the kernel is a mistake where it would be ignored, and a simulation has no kernel', async () => {
    expect(() => configOf({ dns: { address: '10.0.0.1' } })).toThrow('add {kernel: true}')
    const world = new World({ seed: 1 })
    await expect(world.start(configOf({ echo: { kernel: true } }))).rejects.toThrow("no kernel's sockets")
  })
})
