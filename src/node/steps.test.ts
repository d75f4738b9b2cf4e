import { expect, it } from 'vitest'
import { checkNodeConfig } from './config/config.ts'
import { Node } from './node.ts'
import type { NodeFeature } from './node-feature.ts'
import type { NodeHost } from './node-host.ts'

const start = (features: readonly NodeFeature[], name = 'n1'): Promise<Node> =>
  Node.open(features, checkNodeConfig(features, { version: 1, name, services: { echo: true } }), {
    shim: null,
  })

const echoOf = (node: NodeHost): string =>
  'services' in (node as Node).services.counters ? ', echo runs' : ''

function noting(name: string, notes: string[]): NodeFeature {
  return {
    name,
    beforeServices: async node =>
      void notes.push(`beforeServices ${name}${echoOf(await Promise.resolve(node))}`),
    afterServices: node => void notes.push(`afterServices ${name}${echoOf(node)}`),
    servicesClosed: async (_, delivers) => void notes.push(`servicesClosed ${name}, ${delivers}`),
  }
}

const idleAgent: NonNullable<NodeFeature['agent']> = {
  joinSupervisor: async () => null,
  manages: ({ name }) => name === 'n1',
  loadSupervisor: () => Promise.reject(new Error('only `node run` loads a supervisor')),
  insteadOfServices: (_, start) => start.startServices(),
  started() {},
  serving: () => undefined,
  applyFile: () => undefined,
  ending() {},
}

it('calls the hooks in the order of the life, and each hook in the order of the features', async () => {
  const notes: string[] = []
  const agent = {
    ...idleAgent,
    started: (node: Node) => notes.push(`started${echoOf(node)}`),
    ending: (node: Node) => notes.push(`ending${echoOf(node)}`),
  }
  const features: NodeFeature[] = [noting('a', notes), { ...noting('b', notes), agent }]
  await (await start(features)).close()
  expect(notes).toEqual([
    'beforeServices a',
    'beforeServices b',
    'afterServices a, echo runs',
    'afterServices b, echo runs',
    'started, echo runs',
    'ending, echo runs',
    'servicesClosed a, true',
    'servicesClosed b, true',
  ])
})

it('lets an agent put off the services of its nodes, and of no others', async () => {
  let startServices = async (): Promise<void> => {}
  const features: NodeFeature[] = [
    {
      name: 'late',
      agent: {
        ...idleAgent,
        async insteadOfServices(_, given) {
          startServices = given.startServices
        },
        serving: () => startServices(),
      },
    },
  ]
  await using other = await start(features, 'n2')
  expect(other.services.counters).toHaveProperty('services')
  await using node = await start(features)
  expect(node.services.counters).toEqual({})
  await node.serving()
  expect(node.services.counters).toHaveProperty('services')
})

it('closes the node if a step fails', async () => {
  const notes: string[] = []
  const features: NodeFeature[] = [
    { name: 'a', beforeServices: () => Promise.reject(new Error('no')) },
    noting('b', notes),
  ]
  await expect(start(features)).rejects.toThrow('no')
  expect(notes).toEqual(['servicesClosed b, true'])
})

it('makes a node of the class that a feature names, and of its own class in another list', async () => {
  class Loud extends Node {}
  const loud = { name: 'loud', nodeClass: Loud }
  await using one = await start([loud])
  await using other = await start([], 'n2')
  expect([one.constructor, other.constructor]).toEqual([Loud, Node])
})
