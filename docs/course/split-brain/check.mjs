import { ok } from 'node:assert/strict'
import { RpcServer } from 'putnext/rpc'
import { startLab } from 'putnext/sim'
import { connectStore, STORE_PORT } from 'putnext/store'
import { foundGroup, Group } from '../../../dist/store/client/group.js'
import { WITNESS_PORT } from '../../../dist/store/device/port.js'
import { decide } from '../../../dist/store/device/rule.js'
import { QuestionKind, Verdict, witnessV1Service } from '../../../dist/store/device/witness-types.js'

export const labs = {
  tickets: '../../examples/labs/split-brain.yaml',
  device: '../../examples/labs/dying-device.yaml',
}
export const opening = { filter: { kinds: ['election', 'vote', 'service', 'fault', 'finding'] } }

const NODES = ['n1', 'n2']
const addressOf = name => `10.77.${[...NODES, 'device'].indexOf(name) + 1}.2`
/** Time in which a cluster that can go on does so, in ms. */
const PATIENCE_MS = 4_000

/** Lists are ordered by their term, and then by their place in the log. */
const epochOf = ({ term, subterm }) => 1_000 * term + subterm

/** Puts a question of the device's protocol to the student's functions. */
function consents({ hold, vote }, memory, question, nameOf) {
  if (question.kind === QuestionKind.HOLD) {
    const { leader, last, holders } = question.hold
    const request = { leader: nameOf(leader), term: last.term, holders: holders.map(nameOf) }
    return Boolean(hold(memory, { ...request, epoch: epochOf(last) }))
  }
  const { candidate, term, last, isTrial } = question.vote
  // A candidate first asks if it would be elected, which must change nothing.
  const kept = isTrial ? structuredClone(memory) : memory
  return Boolean(vote(kept, { candidate: nameOf(candidate), term, epoch: epochOf(last) }))
}

/** The student's functions as a server that real members accept as their device. */
function deviceOf(exercise, nameOf) {
  const memory = { term: 0, votedFor: null, epoch: 0, holders: [] }
  let isEmpty = true
  const judge = question => {
    // The leader gives an empty device its first list.
    if (isEmpty && question.kind !== QuestionKind.HOLD) return Verdict.EMPTY
    isEmpty = false
    const isYes = question.kind === QuestionKind.LOOK || consents(exercise, memory, question, nameOf)
    return isYes ? Verdict.YES : Verdict.OLD_LOG
  }
  return witnessV1Service({ ask: ({ question }) => ({ verdict: judge(question), revision: 0, term: 0 }) })
}

/** Founds a store on n1, which leads, and n2. Its device is the student's. */
async function openCluster(exercise) {
  const member = { services: { store: { directory: 'data', replicated: true, segmentBytes: '64KiB' } } }
  const { world, lab } = await startLab({
    nodes: { n1: member, n2: member, device: {} },
    links: ['n1 -- n2', 'n1 -- device', 'n2 -- device'],
  })
  const places = NODES.map(name => ({ address: addressOf(name), port: STORE_PORT }))
  await world.until(foundGroup(lab.node('n1'), places))
  const group = await world.until(Group.connect(lab.node('n1'), places[0]))
  const { members } = await world.until(group.members())
  const thrown = []
  const server = new RpcServer(lab.node('device'), { onError: error => thrown.push(error) })
  server.add(deviceOf(exercise, id => members.find(one => one.id === id).name))
  await world.until(server.listen({ port: WITNESS_PORT }))
  await world.until(group.setWitness(addressOf('device')))
  await world.run(500)

  /** Returns true if a program on this node gets a write acknowledged. */
  const writes = async name => {
    const put = connectStore(lab.node(name), { address: addressOf(name) }).then(store =>
      store.put('sold', name),
    )
    const isDone = put.then(() => true).catch(() => false)
    const answer = await world.until(Promise.race([isDone, world.delay(PATIENCE_MS)]))
    if (thrown.length > 0) throw thrown[0]
    return answer === true
  }
  return { world, lab, writes }
}

/** Every combination of a few states of a device and a few questions. */
function* smallCases() {
  const lists = [1, 2, 3].map(subterm => ({ term: 2, subterm }))
  for (const vote of [1n, 2n])
    for (const term of [2, 3]) {
      const state = { number: 1, term, vote, last: lists[1], holders: [1n] }
      for (const last of [{ term: 1, subterm: 1 }, ...lists, { term: 3, subterm: 4 }])
        yield [state, { kind: QuestionKind.HOLD, hold: { leader: 1n, last, holders: [1n] } }]
      for (const candidate of [1n, 2n])
        for (const last of lists)
          for (const wanted of [term - 1, term, term + 1]) {
            const candidacy = { term: wanted, candidate, last, votes: [candidate] }
            yield [state, { kind: QuestionKind.VOTE, vote: candidacy }]
          }
    }
}

export const checks = {
  'after a cut, one node goes on': async exercise => {
    const { lab, writes } = await openCluster(exercise)
    lab.setLink('n1--n2', 'down')
    ok(await writes('n1'), 'n1 leads and asked first, and cannot write: let it hold')
    ok(
      !(await writes('n2')),
      'n1 and n2 both write, so the brain is split: n2 is no holder, and gets no vote',
    )
  },

  'a follower takes over, and its old leader stops': async exercise => {
    const { world, lab, writes } = await openCluster(exercise)
    world.machine('n1').isPaused = true
    lab.setLink('n1--n2', 'down')
    ok(await writes('n2'), 'n1 stands still, and n2 cannot write: it has all writes, so vote for it')
    world.machine('n1').isPaused = false
    ok(!(await writes('n1')), 'n1 woke up and writes too, so the brain is split: refuse its old term')
  },

  'a node that has missed writes waits, until it has caught up': async exercise => {
    const { world, lab, writes } = await openCluster(exercise)
    await lab.killNode('n2')
    ok(await writes('n1'), 'n2 is dead, and n1 cannot write: let it hold')
    await lab.killNode('n1')
    await lab.startNode('n2')
    ok(!(await writes('n2')), "n2 leads without the last write of n1, which is lost: compare n2's epoch")
    await lab.startNode('n1')
    ok(await writes('n1'), 'both nodes are back, and cannot write')
    await world.run(500)
    await lab.killNode('n1')
    ok(await writes('n2'), 'n2 had caught up when n1 died, and cannot write: its epoch is newer than yours')
  },

  "your device answers as Putnext's does, in 92 cases": exercise => {
    const nameOf = id => `n${id}`
    for (const [state, question] of smallCases()) {
      const { term, vote, last, holders } = state
      const memory = { term, votedFor: nameOf(vote), epoch: epochOf(last), holders: holders.map(nameOf) }
      const before = JSON.stringify(memory)
      let call = ''
      const noting = name => (kept, request) => {
        call = `${name}(${before}, ${JSON.stringify(request)})`
        return exercise[name](kept, request)
      }
      const isYes = consents({ hold: noting('hold'), vote: noting('vote') }, memory, question, nameOf)
      const { next, answer } = decide({ revision: 1, state }, { number: 1, seen: 0, question })
      const isReallyYes = next !== undefined || answer.verdict === Verdict.YES
      ok(isYes === isReallyYes, `${call} returns ${isYes}, and Putnext's device ${isReallyYes}`)
      if (next === undefined) continue
      ok(
        memory.term === next.term && memory.votedFor === nameOf(next.vote),
        `after ${call}, Putnext's device remembers the term ${next.term} and its vote for ${nameOf(next.vote)}`,
      )
    }
  },
}
