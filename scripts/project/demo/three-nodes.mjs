// The second half of the demo: the distributed layer, over a transport from a file, on links that lose packets.

import { beginNode, chapter, check, node, putnext, putnextJson, tell, until } from './story.mjs'

const PROGRAMS = 'docs/examples/programs'
const STORE_PROGRAM = '0x20706e01'
/** Writes that must be acknowledged before the leader is killed, and again after it. */
const WRITES = 20

/** @param {string} store @param {string} key @returns {Promise<string>} */
const get = async (store, key) => (await putnext(['kv', 'get', store, key])).stdout.trim()

async function callAndLease() {
  await putnext(['cluster', 'found', 'raft/n1', 'raft/n2'])
  tell((await putnext(['cluster', 'witness', 'raft/n1', 'raft/n3'])).stdout.trimEnd())
  const call = ['rpc', 'ping', '10.77.1.2', STORE_PROGRAM, '1', '--port', '7379', '--node', 'raft/n3']
  const { summary, transport } = await putnextJson([...call, '-c', '20', '-i', '1ms', '-w', '30s'])
  check(
    summary.received === 20 && transport === 'sr',
    `20 of 20 RPCs were answered, over the transport ${transport}`,
  )

  chapter('A stale holder of a lease is refused, and two stores commit together')
  const { stdout } = await node([`${PROGRAMS}/stale-holder.mjs`])
  tell(stdout.trimEnd())
  const isRefused = stdout.includes('anna is refused: this lease has ended')
  check(isRefused && (await get('raft/n2', 'printing')) === 'ben', "the store kept ben's write")
  await node([`${PROGRAMS}/two-stores.mjs`])
  const values = await Promise.all([get('raft/n1', 'order/1'), get('raft/n3', 'order/1')])
  check(values.join() === 'placed,paid', 'the order is placed in one store, and paid in the other')
}

async function failOver() {
  const writer = beginNode([`${PROGRAMS}/keep-writing.mjs`])
  const acknowledged = () => writer.printed().match(/^write\/\d+$/gm) ?? []
  await until(writer, () => acknowledged().length >= WRITES, 'write')
  /** @type {{ name: string, leads: boolean }[]} */
  const members = (await putnextJson(['cluster', 'members', 'raft/n1'])).members
  const [leader, other] = members.find(({ leads }) => leads)?.name === 'n2' ? ['n2', 'n1'] : ['n1', 'n2']
  await putnext(['lab', 'fault', 'kill', `raft/${leader}`])
  const atKill = acknowledged().length
  await until(writer, () => acknowledged().length >= atKill + WRITES, 'write again')
  writer.child.kill('SIGINT')
  await writer.end
  /** @type {{ key: string }[]} */
  const entries = (await putnextJson(['kv', 'list', `raft/${other}`, 'write/'])).entries
  const stored = new Set(entries.map(({ key }) => key))
  check(
    acknowledged().every(key => stored.has(key)),
    `${other} leads, and has all ${acknowledged().length} acknowledged writes; ${atKill} came before the kill`,
  )
}

/** The lab raft.yaml is up. */
export async function threeNodes() {
  await callAndLease()
  chapter('The leader is killed, and no write is lost')
  await failOver()
}
