/**
 * Several nodes in one process, for guard.test.ts: guard-nodes.mjs NAMESPACE. Each line of input has an order and the
 * numbers of nodes. Node N has the device kN, and a subnet of each family.
 */
import { createInterface } from 'node:readline'
import { checkNodeConfig, Node } from '../../dist/node/index.js'

const nodes = new Map()

/** @param {number} n */
function begin(n) {
  const addresses = (/** @type {number} */ host) => [`10.78.${n}.${host}/24`, `fd78:${n}::${host}/64`]
  const link = { name: `k${n}`, driver: 'tun', netns: process.argv[2], addresses: addresses(2) }
  const links = [{ ...link, kernel: { addresses: addresses(1) } }]
  nodes.set(n, Node.start(checkNodeConfig({ version: 1, name: `n${n}`, links, services: ['echo'] })))
}

let count = 0
for await (const line of createInterface({ input: process.stdin })) {
  const [order = '', ...numbers] = line.split(' ')
  for (const n of numbers.map(Number)) {
    if (order === 'start' || order === 'begin') begin(n)
    if (order === 'begin') continue
    const node = await nodes.get(n)
    if (['abandon', 'kill', 'close'].includes(order)) await node[order]()
  }
  console.log(`done ${++count}`)
}
