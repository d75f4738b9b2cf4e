// @module-tag long
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { checkNodeConfig, Node } from '../../entry/node.ts'
import { ControlClient } from '../control/client.ts'
import { ControlPort } from '../control/control.ts'
import { changeStream } from './change-stream.ts'

async function start() {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-guards-'))
  const links = [{ name: 'w0', driver: 'wire', wire: 'lan', ethernet: true, addresses: ['10.0.0.1/24'] }]
  const config = checkNodeConfig({ version: 1, name: 'n1', links, services: { echo: true } })
  const node = await Node.start(config, { shim: null })
  const port = await ControlPort.open(node, { path: join(folder, 'n1.sock') })
  onTestFinished(async () => {
    await port.close()
    await node.close()
    rmSync(folder, { recursive: true })
  })
  return { node, folder, client: new ControlClient(port.path) }
}

it('the node keeps a module that a link needs, on every way to it, unless it is forced', async () => {
  const { node, client } = await start()
  const remove = { op: 'remove', stream: 'w0', module: 'ether' } as const
  await expect(changeStream(node, remove)).rejects.toThrow('w0 needs ether')
  await expect(client.change(remove)).rejects.toThrow('w0 needs ether')
  await expect(client.change({ op: 'pop', stream: 'w0' })).rejects.toThrow('w0 needs ether')
  await client.change({ ...remove, force: true })
  expect(node.links.get('w0')!.stream.modules).toEqual([])
})

it('a capture is refused on every stream above IP, before it makes a file', async () => {
  const { folder, client } = await start()
  const file = join(folder, 'above.pcapng')
  const names = (await client.plumbing()).streams.map(({ name }) => name)
  const above = names.filter(name => name !== 'w0' && name !== 'lo')
  expect(above).toEqual(expect.arrayContaining(['ip-udp', 'ip-tcp', expect.stringMatching(/^tcp:/)]))
  for (const stream of above) {
    await expect(client.startCapture({ stream, file })).rejects.toThrow('capture is for links')
    const pushed = client.change({ op: 'push', stream, module: 'capture', options: { file } })
    await expect(pushed).rejects.toThrow('capture is for links')
  }
  expect(existsSync(file)).toBe(false)
  for (const stream of ['w0', 'lo'])
    await client.stopCapture((await client.startCapture({ stream, file })).id)
})
