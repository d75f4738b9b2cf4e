/** The shared process of shared-nodes.test.ts. It runs each call that its parent sends, and returns the result. */
import { readdirSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { FEATURES } from '../../dist/features.js'
import { SharedNodes } from '../../dist/node/shared-nodes.js'

const nodes = new SharedNodes(FEATURES)
const lives = new Map()

/** @type {Record<string, (name: string, argument: any) => unknown>} */
const calls = {
  start: (name, plan) => void lives.set(name, nodes.start(plan)),
  end: (name, how) => lives.get(name).end(how),
  ended: name => lives.get(name).ended,
  pause: name => lives.get(name).pause(),
  resume: name => lives.get(name).resume(),
  close: () => nodes.close(),
  throw: text => void setImmediate(() => Promise.reject(new Error(text))),
  /** Stops a node. Returns whether its arena had data before, and has after. */
  async stopAndLook(name) {
    const life = lives.get(name)
    const { bytes } = life.node.runtime.arena
    const hasData = () => !Buffer.alloc(bytes.length).equals(bytes)
    const before = hasData()
    life.end('stop')
    await life.ended
    return [before, hasData()]
  },
  async usage() {
    for (let round = 0; round < 3; round++) await delay(10).then(() => globalThis.gc?.())
    const listeners = process.eventNames().reduce((sum, name) => sum + process.listenerCount(name), 0)
    const { heapUsed, external } = process.memoryUsage()
    return { descriptors: readdirSync('/proc/self/fd').length, listeners, heapUsed, external }
  },
}

process.on('message', async (/** @type {any} */ { id, call, args: [name, argument] }) =>
  process.send?.({ id, result: await calls[call]?.(name, argument) }),
)
process.on('disconnect', () => process.exit())
