/** A packet's way through a node, from the put procedures that a running node calls for a datagram and its echo. */

import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { destination, UdpEndpoint } from '../../src/stack/socket/endpoint.ts'
import { allocb } from '../../src/stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../src/stack/streams/mblk/mblk.ts'
import { M_PROTO } from '../../src/stack/streams/mblk/types.ts'
import type { AnyQueue } from '../../src/stack/streams/module.ts'
import type { Runtime } from '../../src/stack/streams/runtime.ts'
import { box, path, picture, text } from './svg.mjs'

const DATA_BYTES = 1_000
const [WIDTH, STEP, BOX_WIDTH, BLOCK_WIDTH] = [860, 62, 130, 112]

interface Hop {
  readonly isUp: boolean
  /** The instance that gets the message. */
  readonly to: string
  /** Bytes that the node has copied so far. */
  readonly copied: number
  readonly blocks: readonly { readonly label: string; readonly isControl: boolean }[]
}

function blocksOf(mp: Mblk | null): Hop['blocks'] {
  if (mp === null) return []
  const isControl = mp.type === M_PROTO
  return [{ isControl, label: isControl ? 'M_PROTO' : `M_DATA ${mp.wptr - mp.rptr} B` }, ...blocksOf(mp.cont)]
}

/** Notes each message that a put procedure of the stack gets. */
function follow({ streams, arena: { copies } }: Runtime, hops: Hop[]): void {
  const wrap = (q: AnyQueue): void => {
    const { put } = q
    q.put = (queue, mp) => {
      hops.push({
        isUp: q.isRead,
        to: q.info.name,
        copied: copies.stack.bytes + copies.edge.bytes,
        blocks: blocksOf(mp),
      })
      put(queue, mp)
    }
  }
  for (const stream of streams)
    for (let q: AnyQueue | null = stream.top.other; q !== null; q = q.next) [q, q.other].forEach(wrap)
}

async function echoOnce(): Promise<Hop[]> {
  const world = new World()
  const start = (name: string, address: string, more: object) => {
    const links = [{ name: 'w0', driver: 'wire', wire: 'w', addresses: [`${address}/24`], ...more }]
    return world.start(checkNodeConfig({ version: 1, name, links, services: { echo: true } }))
  }
  const server = await start('server', '10.0.0.1', { modules: ['impair'] })
  const { runtime } = await start('client', '10.0.0.2', {})
  const endpoint = UdpEndpoint.open(runtime)
  await world.until(endpoint.bind())
  const hops: Hop[] = []
  follow(server.runtime, hops)
  const data = allocb(runtime.arena, DATA_BYTES)!
  data.wptr += DATA_BYTES
  endpoint.sendTo(data, destination('10.0.0.1', 7))
  await world.run(10)
  const result = [...hops]
  endpoint.close()
  await world.end()
  return result
}

export async function drawPacket(): Promise<string> {
  const hops = await echoOnce()
  const copiedBytes = hops.at(-1)!.copied - hops[0]!.copied
  const up = hops.filter(({ isUp }) => isUp).reverse()
  const down = hops.filter(({ isUp }) => !isUp)
  const names = [up[0]!.to, ...down.map(({ to }) => to)]
  const [middle, topOf] = [WIDTH / 2, (place: number): number => 36 + place * STEP]
  const message = ({ isUp, blocks }: Hop, place: number): string[] => {
    const [x, y] = [middle + (isUp ? -40 : 40), topOf(place) + 26]
    const left = isUp ? x - 40 - blocks.length * BLOCK_WIDTH : x + 40
    return [
      path(isUp ? `M${x} ${y + STEP - 26}V${y}` : `M${x} ${y}v${STEP - 26}`, 'arrow strong'),
      ...blocks.map(({ label, isControl }, at) =>
        box(
          { x: left + at * BLOCK_WIDTH, y: y + 7, width: BLOCK_WIDTH, height: 22 },
          label,
          isControl ? 'c' : 'd',
        ),
      ),
    ]
  }
  const bottom = topOf(names.length - 1) + 50
  return picture(
    'A datagram passes up through the modules of a node, and its echo down',
    WIDTH,
    bottom + 18,
    [
      text(middle - 80, 16, `a datagram of ${DATA_BYTES} bytes comes in`, 'end bold'),
      text(middle + 80, 16, 'its echo goes out', 'bold'),
      ...names.map((name, place) =>
        box(
          { x: middle - BOX_WIDTH / 2, y: topOf(place), width: BOX_WIDTH, height: 26 },
          name,
          place === 0 ? 'b' : 'a',
        ),
      ),
      ...up.flatMap(message),
      ...down.flatMap(message),
      text(middle, bottom, `bytes copied on the way up and down: ${copiedBytes}`, 'middle muted'),
    ],
  )
}
