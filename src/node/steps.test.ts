import { expect, it, onTestFinished } from 'vitest'
import { checkNodeConfig } from './config/config.ts'
import { Node } from './node.ts'
import { type NodePlugin, nodePlugins } from './plugin.ts'
import { addMembers } from './steps.ts'

/** Adds plug-ins after those that all tests have, until the test ends. */
function alsoGive(...plugins: NodePlugin[]): void {
  const given = nodePlugins() as NodePlugin[]
  given.push(...plugins)
  onTestFinished(() => void given.splice(-plugins.length))
}

const start = (name = 'n1'): Promise<Node> =>
  Node.start(checkNodeConfig({ version: 1, name, services: { echo: true } }), { shim: null })

const echoOf = ({ services }: Node): string => ('services' in services.counters ? ', echo runs' : '')

function noting(name: string, notes: string[]): NodePlugin {
  return {
    name,
    beforeServices: async node =>
      void notes.push(`beforeServices ${name}${echoOf(await Promise.resolve(node))}`),
    afterServices: node => void notes.push(`afterServices ${name}${echoOf(node)}`),
    servicesClosed: async (_, delivers) => void notes.push(`servicesClosed ${name}, ${delivers}`),
  }
}

const idleAgent: NonNullable<NodePlugin['agent']> = {
  joinSupervisor: async () => null,
  manages: ({ name }) => name === 'n1',
  loadSupervisor: () => Promise.reject(new Error('only `node run` loads a supervisor')),
  insteadOfServices: (_, start) => start.startServices(),
  started() {},
  serving: () => undefined,
  applyFile: () => undefined,
  ending() {},
}

it('calls the hooks in the order of the life, and each hook in the order of the plug-ins', async () => {
  const notes: string[] = []
  const agent = {
    ...idleAgent,
    started: (node: Node) => notes.push(`started${echoOf(node)}`),
    ending: (node: Node) => notes.push(`ending${echoOf(node)}`),
  }
  alsoGive(noting('a', notes), { ...noting('b', notes), agent })
  await (await start()).close()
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
  alsoGive({
    name: 'late',
    agent: {
      ...idleAgent,
      async insteadOfServices(_, given) {
        startServices = given.startServices
      },
      serving: () => startServices(),
    },
  })
  await using other = await start('n2')
  expect(other.services.counters).toHaveProperty('services')
  await using node = await start()
  expect(node.services.counters).toEqual({})
  await node.serving()
  expect(node.services.counters).toHaveProperty('services')
})

it('closes the node if a step fails', async () => {
  const notes: string[] = []
  alsoGive({ name: 'a', beforeServices: () => Promise.reject(new Error('no')) }, noting('b', notes))
  await expect(start()).rejects.toThrow('no')
  expect(notes).toEqual(['servicesClosed b, true'])
})

it('adds the members of a plug-in, and refuses one that a node has', () => {
  const loud: NodePlugin = {
    name: 'loud',
    members: {
      get name(): string {
        return this.config.name.toUpperCase()
      },
    },
  }
  alsoGive(loud)
  const prototype = {}
  addMembers(prototype)
  expect(Object.create(prototype, { config: { value: { name: 'n1' } } }).name).toBe('N1')
  expect(() => addMembers({ name: 'n1' })).toThrow('the plug-in loud adds the member name, which a node has')
})
