import { expect, it } from 'vitest'
import { StackError } from '../../../../stack/base/errors.ts'
import type { Invocation } from '../../../../tools/cli/command.ts'
import type { NodeProgress } from '../../service/config/part.ts'
import type { CentreCall } from '../call-centre.ts'
import { waitForNodes } from './config-wait.ts'

/** @param states - of each node, one for each poll, or the failure of that poll; the last one stays */
function wait(states: Record<string, (NodeProgress['state'] | StackError)[]>, timeoutMs = 600_000) {
  const invocation = { args: { number: () => timeoutMs }, out: { progress() {}, progressDone() {} } }
  const call = async (_: string, { nodes }: { nodes: string[] }) => ({
    nodes: nodes.map(name => {
      const left = states[name]!
      const state = left.length > 1 ? left.shift() : left[0]
      if (state instanceof StackError) throw state
      return { name, state, reason: null }
    }),
  })
  const effects = [{ nodes: Object.keys(states), keys: [], restart: [], packages: [] }]
  return waitForNodes(invocation as unknown as Invocation, call as CentreCall, {
    effects,
    restarted: [],
  })
}

it('waits for nodes that restart for the change, or have not found a new centre yet', async () => {
  expect(
    await wait({ a: ['absent', 'absent', 'applied'], b: ['behind', 'absent', 'applied'] }),
  ).toMatchObject({
    isGood: true,
    lines: ['applied by 2 nodes: a, b'],
  })
})

it('goes on after a lost connection, until its time is over, but not after a refusal', async () => {
  const lost = new StackError('ERR_CONN_RESET', 'the connection was lost')
  expect(await wait({ a: ['behind', lost, lost, 'applied'] })).toMatchObject({ isGood: true })
  await expect(wait({ a: [lost] }, 0)).rejects.toThrow('the change is made, but no centre says')
  await expect(wait({ a: [new StackError('ERR_ACCESS', 'refused'), 'applied'] })).rejects.toThrow('refused')
})

it('fails if an absent node does not return', async () => {
  expect(await wait({ a: ['applied'], b: ['absent'] }, 0)).toMatchObject({
    isGood: false,
    lines: ['applied by 1 node: a', 'no return in time of 1 node: b'],
  })
})
