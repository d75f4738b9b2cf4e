import { afterEach, beforeEach, expect, it } from 'vitest'
import { checkNodeConfig, Node } from '../../entry/node.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import { changeModules } from './link-modules.ts'

const impair = (ms: number) => ({ module: 'impair', options: { delay: `${ms}ms` } })
const ether = { module: 'ether' }
const before = [impair(1), impair(2), ether, impair(3)]
let node: Node
let stream: Stream
const queues = () => stream.instances().map(({ queue }) => queue)

beforeEach(async () => {
  const modules = [
    { impair: { delay: '1ms' } },
    { impair: { delay: '2ms' } },
    'ether',
    { impair: { delay: '3ms' } },
  ]
  const links = [{ name: 'w', driver: 'wire', wire: 'w', ethernet: true, modules }]
  node = await Node.start(checkNodeConfig({ version: 1, name: 'n', arena: { size: '1MiB' }, links }), {
    shim: null,
  })
  stream = node.links.get('w')!.stream
})
afterEach(async () => expect((await node.close()).arenaWhole).toBe(true))

it('keeps the instances that both lists have, above and below ether', () => {
  const old = queues()
  changeModules(stream, before, [impair(2), impair(4), ether, impair(5), impair(3)])
  expect(queues().map(queue => old.indexOf(queue))).toEqual([1, -1, 2, -1, 3])
})

it('changes nothing if a new module does not open', () => {
  const old = queues()
  expect(() =>
    changeModules(stream, before, [impair(4), ether, { module: 'impair', options: { loss: 'much' } }]),
  ).toThrow()
  expect(queues().map(queue => old.indexOf(queue))).toEqual([0, 1, 2, 3])
})
