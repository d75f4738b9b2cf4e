// Entries of a made-up lab of many nodes, for scripts/time-page: datagrams between all, and now and then an election.

/** @import { Outline, TimelineEntry } from '../../src/timeline/entries.ts' */

export const EVENTS_PER_SECOND = 10_000
const NODE_COUNT = 100
/** Events between two elections. So few of them make a search go through the whole history. */
const ELECTION_EVERY = 100_000

const NAMES = Array.from({ length: NODE_COUNT }, (_, at) => `n${at + 1}`)

/** @type {Outline} */
export const BUSY_OUTLINE = {
  name: 'busy',
  mode: 'sim',
  nodes: NAMES.map((name, at) => ({ name, kind: 'stack', addresses: [`10.0.0.${at + 1}`], services: [] })),
  links: [
    { name: 'lan', kind: 'segment', ends: NAMES.map(node => ({ node, interfaces: ['lan'] })), impair: null },
  ],
}

const head = Buffer.from('4500002000000000401100000a0000000a0000000fa00007000c000000000000', 'hex')

/** @param {number} id - an even number @returns {TimelineEntry[]} the events `id` and `id + 1` */
function pairAt(id) {
  const us = (id * 1e6) / EVENTS_PER_SECOND
  const from = ((id / 2) * 37) % NODE_COUNT
  const to = (from + 1 + (Math.floor(id / 200) % (NODE_COUNT - 1))) % NODE_COUNT
  const [sender = '', receiver = ''] = [NAMES[from], NAMES[to]]
  if (id % ELECTION_EVERY === ELECTION_EVERY / 2) {
    const name = `term ${id}`
    return [
      {
        type: 'mark',
        node: sender,
        us,
        kind: 'election',
        text: `leads in ${name}`,
        name,
        role: ['store', 'leader'],
      },
      { type: 'mark', node: receiver, us, kind: 'election', text: `follows ${sender}`, because: [name] },
    ]
  }
  head.writeUInt16BE((id / 2) & 0xffff, 4)
  head.writeUInt32BE(id, 28)
  head[15] = from + 1
  head[19] = to + 1
  const text = head.toString('base64')
  return [
    { type: 'packet', node: sender, us, link: 'lan', isSent: true, bytes: head.length, head: text },
    { type: 'packet', node: receiver, us, link: 'lan', isSent: false, bytes: head.length, head: text },
  ]
}

/** @param {number} first - even @param {number} count - even */
export const busyEntries = (first, count) =>
  Array.from({ length: count / 2 }, (_, at) => pairAt(first + 2 * at)).flat()
