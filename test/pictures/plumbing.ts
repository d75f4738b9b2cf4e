/** The plumbing of a running node, in the layout of the page. */

import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import type { PlumbingEntry, TimelineEntry } from '../../src/node/watch/entries.ts'
import { NodeWatch } from '../../src/node/watch/node-watch.ts'
import { layOutPlumbing } from '../../src/tools/page/plumbing/layout.ts'
import { box, path, picture } from './svg.mjs'

const COLOURS = { head: 'b', more: 'b', module: 'c', multiplexor: 'a', driver: 'd' }
const HEIGHT = 28

async function plumbingOfNode(): Promise<PlumbingEntry> {
  const world = new World()
  const links = [
    { name: 'w0', driver: 'wire', wire: 'a', addresses: ['10.0.0.1/24'], modules: ['capture', 'impair'] },
    { name: 'w1', driver: 'wire', wire: 'b', addresses: ['10.0.1.1/24'] },
  ]
  const node = await world.start(checkNodeConfig({ version: 1, name: 'n1', links, services: { echo: true } }))
  const entries: TimelineEntry[] = []
  const watch = new NodeWatch(node, { nowUs: () => 0, sink: more => entries.push(...more) })
  watch.reportPlumbing()
  watch.close()
  await world.end()
  return entries.find(entry => entry.type === 'plumbing')!
}

export async function drawPlumbing(): Promise<string> {
  const { boxes, joints, width, height } = layOutPlumbing((await plumbingOfNode()).streams)
  const inset = (boxes[0]!.height - HEIGHT) / 2
  return picture('The plumbing of a node: heads, multiplexors, modules and drivers', width, height, [
    ...joints.flatMap(({ x, top, bottom }) => [
      path(`M${x - 10} ${bottom + inset}V${top - inset}`, 'arrow strong'),
      path(`M${x + 10} ${top - inset}V${bottom + inset}`, 'arrow strong'),
    ]),
    ...boxes.map(({ x, y, width, kind, title }) =>
      box({ x: x - width / 2, y: y - HEIGHT / 2, width, height: HEIGHT }, title, COLOURS[kind]),
    ),
  ])
}
