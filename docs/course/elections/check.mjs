import { ok } from 'node:assert/strict'
import { RpcClient, RpcServer, rpcHandler } from 'putnext/rpc'
import { startLab } from 'putnext/sim'
import { xdr } from 'putnext/xdr'

export const labs = {
  nomination: '../../examples/labs/election.yaml',
  raft: '../../examples/labs/dying-leader.yaml',
}
export const opening = { filter: { kinds: ['election', 'vote', 'fault', 'finding'] } }

const MEMBERS = ['n1', 'n2', 'n3']
const PORT = 7_000
const PROGRAM = { program: 0x2000_0500, version: 1 }
const VOTE = {
  ...{ ...PROGRAM, name: 'VOTE', procedure: 1, isIdempotent: true, result: xdr.bool },
  argument: xdr.struct(() => ({ candidate: xdr.string(63), term: xdr.uint, entries: xdr.uint })),
}

/** Starts three members that vote over UDP. @param entries - the length of each one's log */
async function startMembers({ vote }, entries = { n1: 0, n2: 0, n3: 0 }) {
  const { world, lab } = await startLab({
    nodes: { n1: {}, n2: {}, n3: {} },
    links: ['n1 -- n2', 'n1 -- n3', 'n2 -- n3'],
  })
  const thrown = []
  for (const name of MEMBERS) {
    const memory = { term: 0, votedFor: null, entries: entries[name] }
    const server = new RpcServer(lab.node(name), { onError: error => thrown.push(error) })
    server.add({
      ...PROGRAM,
      name: 'VOTER',
      handlers: [rpcHandler(VOTE, asked => vote(memory, asked) === true)],
    })
    await world.until(server.listen({ port: PORT }))
  }
  const ask = async (candidate, term, address) => {
    const client = await RpcClient.connect(lab.node(candidate), { address, port: PORT, transport: 'udp' })
    const request = { candidate, term, entries: entries[candidate] }
    return client.call(VOTE, request, { timeoutMs: 2_000 }).catch(() => false)
  }
  /** Returns true if the candidate gets a majority. */
  const wins = async (candidate, term) => {
    const votes = await world.until(Promise.all(MEMBERS.map(voter => ask(candidate, term, voter))))
    if (thrown.length > 0) throw thrown[0]
    return votes.filter(Boolean).length >= 2
  }
  return { world, lab, wins }
}

export const checks = {
  'each term has one leader': async exercise => {
    const { lab, wins } = await startMembers(exercise)
    lab.setLink('n1--n3', 'down')
    ok(await wins('n1', 1), 'n1 is the first candidate of term 1, and got no majority: vote for it')
    ok(!(await wins('n3', 1)), 'n1 and n3 both lead term 1, since n2 voted for both: remember the vote')
    ok(await wins('n3', 2), 'n3 got no majority in term 2: a new term brings a new vote')
  },

  'a request of an old term gets no vote': async exercise => {
    const { wins } = await startMembers(exercise)
    ok(await wins('n1', 1), 'n1 is the first candidate of term 1, and got no majority')
    ok(await wins('n2', 2), 'n2 is the first candidate of term 2, and got no majority')
    ok(!(await wins('n2', 1)), 'a late request made n2 a second leader of term 1: refuse older terms')
  },

  'a lost answer loses no vote': async exercise => {
    const { world, lab, wins } = await startMembers(exercise)
    lab.setLink('n1--n3', 'down')
    lab.setLink('n1--n2', 'down', 'n2')
    world.at(world.nowMs + 100, () => lab.setLink('n1--n2', 'up'))
    ok(
      await wins('n1', 1),
      "n2's answer was lost, and n1 asked again: give the same candidate the same answer",
    )
  },

  'a leader has every entry that a majority has': async exercise => {
    const { wins } = await startMembers(exercise, { n1: 5, n2: 5, n3: 4 })
    ok(!(await wins('n3', 1)), 'n3 leads without entry 5, which n1 and n2 have stored: compare the logs')
    ok(
      await wins('n1', 1),
      'n1 has all entries, and got no majority: a refused candidate must not use up the vote',
    )
  },
}
