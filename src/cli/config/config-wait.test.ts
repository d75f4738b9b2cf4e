import { expect, it } from 'vitest'
import type { NodeProgress } from '../../service/centre/config/part.ts'
import type { CentreCall } from '../centre/call-centre.ts'
import type { Invocation } from '../command.ts'
import { waitForNodes } from './config-wait.ts'

/** @param states - of each node, one for each poll; the last one stays */
function wait(states: Record<string, NodeProgress['state'][]>, absent: string[], timeoutMs = 600_000) {
  const invocation = { args: { number: () => timeoutMs }, out: { progress() {}, progressDone() {} } }
  const call = async (_: string, { nodes }: { nodes: string[] }) => ({
    nodes: nodes.map(name => {
      const left = states[name]!
      return { name, state: left.length > 1 ? left.shift() : left[0], reason: null }
    }),
  })
  const effects = [{ nodes: Object.keys(states), keys: [], restart: [], packages: [] }]
  return waitForNodes(invocation as unknown as Invocation, call as CentreCall, {
    effects,
    restarted: [],
    absent,
  })
}

it('waits for nodes that restart for the change, but not for one that was absent before', async () => {
  const outcome = await wait(
    { a: ['absent', 'absent', 'applied'], late: ['behind', 'absent', 'applied'], off: ['absent'] },
    ['late', 'off'],
  )
  expect(outcome).toMatchObject({
    isGood: true,
    lines: ['applied by 2 nodes: a, late', 'waits for the return of 1 node: off'],
  })
})

it('fails if a node that was present does not return', async () => {
  expect(await wait({ a: ['applied'], b: ['absent'] }, [], 0)).toMatchObject({
    isGood: false,
    lines: ['applied by 1 node: a', 'no return in time of 1 node: b'],
  })
})
