/** Failures of modules from a file: they name the file's line, and a reload forgets those that it ends. */
import { mkdtempSync, realpathSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { OwnModules } from '../../src/node/modules/own-modules.ts'
import { makeWire } from '../../src/stack/driver/wire.ts'
import { InetStack } from '../../src/stack/inet/stack.ts'
import { defineConnectionModule } from '../../src/stack/module/connection.ts'
import { impairModule } from '../../src/stack/module/impair/impair.ts'
import { defineQueue, dropTail } from '../../src/stack/module/queue.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import { Stream, seconds } from '../../src/stack/streams/index.ts'
import { makeTestRuntime } from '../../src/stack/streams/testing/runtime.ts'
import { defineCongestionControl } from '../../src/stack/transport/congestion/index.ts'

const FILE = `const { defineConnectionModule, defineCongestionControl, defineQueue, dropTail } = globalThis.kinds
export const module = defineConnectionModule({ name: 'module', open: () => null, down() {} })
export const control = defineCongestionControl({ name: 'control', ownsWindow: true, ack: flow => (flow.cwnd = 0) })
export const queue = defineQueue({ ...dropTail, name: 'queue', dequeue() {} })
`

it('lists wrong results with their lines, and a queue until its link has the new version', async () => {
  const test = makeTestRuntime()
  const { runtime } = test
  const stack = new InetStack(runtime)
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'putnext kinds-')))
  onTestFinished(() => {
    rmSync(folder, { recursive: true })
    stack.close()
    test.finish()
  })
  const file = join(folder, 'kinds.mjs')
  Object.assign(globalThis, {
    kinds: { defineConnectionModule, defineCongestionControl, defineQueue, dropTail },
  })
  writeFileSync(file, FILE)
  const own = new OwnModules(runtime, null as never)
  await own.load(file)

  TcpListener.open(runtime, { port: 7 })
  const socket = TcpConnection.connect(runtime, {
    address: '127.0.0.1',
    port: 7,
    settings: { congestion: 'control' },
  })
  socket.write(Buffer.from('a'))
  test.advance(seconds(1))
  socket.stream.push('module')
  socket.write(Buffer.from('b'))
  const link = Stream.open(runtime, makeWire()[0], { name: 'eth0' })
  link.push(impairModule, { rate: '1mbit', queue: 'queue' })
  link.write(new Uint8Array(100))
  const listed = (): string[] =>
    runtime.failures.list().map(one => `${one.module} ${one.stream} ${one.place}`)
  expect(listed()).toEqual([`control tcp ${file}:3`, `module tcp ${file}:2`, `queue eth0 ${file}:4`])

  writeFileSync(file, FILE.replace(', dequeue() {}', ''))
  utimesSync(file, 1, 1)
  socket.close()
  await own.reload(file)
  expect(listed()).toEqual([`queue eth0 ${file}:4`])
  impairModule.configure!(link.find('impair'), {})
  expect(listed()).toEqual([])
})
