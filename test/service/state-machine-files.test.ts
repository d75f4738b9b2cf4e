/** State machines in node files and lab files: what is refused, and what runs in virtual time. */
import { writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import jobQueue from '../../docs/examples/services/jobs.ts'
import tickets from '../../docs/examples/services/tickets.ts'
import { connectStateMachine } from '../../src/distributed/state-machine/index.ts'
import { FEATURES } from '../../src/entry/features.ts'
import { InprocLab, parseLab } from '../../src/entry/lab.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { hostsText } from '../../src/lab/file/hosts.ts'
import { unlinkedConfigOf } from '../../src/lab/file/namespace-wiring.ts'
import { formatServices } from '../../src/node/config/services-text.ts'
import { reasonForOwnProcess } from '../../src/node/process/sharing.ts'
import type { SocketHost } from '../../src/stack/socket/host.ts'
import { dryRunFolder, serving } from '../support/cli/dry-run.ts'
import { storiesOf } from '../support/lab/lab-stories.ts'
import { startSimulation } from '../support/sim/simulation.ts'

const { folder, refusal, run, write, expectBothRefuse } = dryRunFolder()
const module = resolve('docs/examples/services/tickets.ts')
const members = ['n1', 'n2', 'n3']

function labOf(machine: object = {}, more: object = {}, mode = 'sim') {
  const lab = {
    ...{ version: 1, name: 'shop', stateMachines: { tickets: { module, members, ...machine } } },
    nodes: { n1: null, n2: null, n3: null, c1: null },
    links: [{ segment: 'lan', members: [...members, 'c1'] }],
    ...more,
  }
  return parseLab('shop.yaml', JSON.stringify(lab), { mode })
}

describe('a node file', () => {
  const entry = { module, directory: 'data' }
  writeFileSync(join(folder, 'file'), '')

  it.each<[string, object, object?]>([
    ['services.stateMachines.tickets: a member keeps its log on disk', { tickets: { module } }],
    ['tickets.electionMs: is for a node that runs', { tickets: { members: ['10.1.0.2'], electionMs: 50 } }],
    ['add module and directory to run the machine here', { tickets: {} }],
    ["services.stateMachines.seats: port 7386 is tickets's already", { tickets: entry, seats: entry }],
    ["port 7 is tickets's already", { tickets: { ...entry, port: 7 } }, { metrics: { port: 7 } }],
    ['store is the name of a service too: give the machine another name', { store: entry }],
    ['tickets is the name of a service too', { tickets: entry }, { own: { tickets: './throws.mjs' } }],
    ['must list each only once', { tickets: { ...entry, members: ['10.1.0.1', '10.1.0.1'] } }],
    ['which is no name or address', { tickets: { members: ['10.1.0.1/24'] } }],
    ['tickets.directory', { tickets: { module, directory: 'file' } }],
  ])('is refused by a dry run: %s', async (reason, stateMachines, others = {}) => {
    expect(await refusal(serving({ stateMachines, ...others }))).toContain(reason)
  })

  it.each([
    ['defines the state machine tickets, not seats', { seats: entry }],
    ['defines no state machine', { tickets: { ...entry, module: './throws.mjs' } }],
  ])('is refused by a start too: %s', (reason, stateMachines) =>
    expectBothRefuse(reason, serving({ stateMachines })),
  )

  it("passes a dry run with the kernel's sockets, and shows each machine by its name", async () => {
    const keys = serving({
      stateMachines: { tickets: { ...entry, kernel: true }, far: { members: ['10.1.0.2'] } },
    })
    expect(await run(['node', 'run', write(keys), '--dry-run'])).toMatchObject({ code: 0 })
    const { services, hosts } = checkNodeConfig({ version: 1, name: 'n', ...keys })
    expect(formatServices(FEATURES, services)).toBe("tickets on the kernel's 127.0.0.1 port 7386/tcp")
    expect(hosts).toEqual({ far: ['10.1.0.2'] })
  })
})

const JOB_QUEUE = join(import.meta.dirname, '../../docs/examples/services/jobs.ts')

describe('a lab file', () => {
  it.each<[string, object, object?]>([
    ['there is no node n4', { members: ['n1', 'n4'] }],
    ['n3 is a member already', { spares: ['n3'] }],
    ['gone.ts', { module: './gone.ts' }],
    ['n1 must be of kind stack', {}, { nodes: { n1: { kind: 'linux' }, n2: null, n3: null, c1: null } }],
    ['here and as "name" in its definition', {}, { stateMachines: { jobs: { module, members } } }],
    ['c1 is the name of a node too', {}, { stateMachines: { c1: { module, members } } }],
    [
      'give b another port',
      {},
      { stateMachines: { a: { module, members }, b: { module, members: ['n3'] } } },
    ],
    ['no service is called "ticket"', {}, { trust: { allow: { ticket: ['node:*'] } } }],
  ])('is refused: %s', (reason, machine, more) => {
    expect(() => labOf(machine, more)).toThrow(reason)
  })

  it('takes the job queue of the manual under its name', () => {
    const stateMachines = { [jobQueue.name]: { module: JOB_QUEUE, members } }
    expect(() => labOf({}, { stateMachines })).not.toThrow()
  })

  it('names the members for programs in namespaces, and lets a caller share its process', () => {
    const lab = labOf({}, {}, 'netns')
    expect([...new Set(hostsText(lab).match(/\w+(?=\.shop tickets\n)/g))]).toEqual(members)
    const reasons = lab.nodes.map(node =>
      reasonForOwnProcess(FEATURES, unlinkedConfigOf(FEATURES, lab, node, { control: 'c', ipc: 'i' })),
    )
    expect(reasons.slice(2)).toEqual(['it runs the service stateMachines', null])
  })
})

describe('a lab in one process', () => {
  it('restarts a member at once, which has the state in a folder of the lab', async () => {
    const nodes = { n1: { services: { store: { directory: folder } } }, n2: null }
    const lab = await InprocLab.start(labOf({ members: ['n1'] }, { nodes, links: ['n1 -- n2'] }, 'inproc'))
    onTestFinished(async () => void (await lab.close()))
    await using client = await connectStateMachine(lab.node('n2'), tickets)
    for (let seat = 1; seat <= 5; seat++) {
      expect(await client.buy(1)).toBe(seat)
      await lab.happen('restart n1')
    }
  })
})

describe('a lab in virtual time', () => {
  async function started(machine: object, more: object) {
    const said: string[] = []
    const simulation = await startSimulation(labOf(machine, more), {
      log: line => said.push(line),
    })
    onTestFinished(async () => void (await simulation.end()))
    const { world } = simulation
    const connect = (node: string) => connectStateMachine(world.node(node), tickets)
    const happen = (event: string) => simulation.lab.happen(event)
    return { said, happen, world, connect }
  }

  const transport = { modules: [resolve('docs/examples/modules/selective-repeat.ts')], transport: 'sr' }
  it.each([
    ['TCP', {}, {}],
    ['TLS', {}, { trust: true }],
    ['its own transport, on another port', { port: 9000 }, transport],
  ])('keeps the state through the restart of every member, over %s', async (_, machine, more) => {
    const { said, happen, world, connect } = await started(machine, more)
    const client = await world.until(connect('c1'))
    expect(await world.until(client.buy(2))).toBe(1)
    await happen('kill n1')
    expect(await world.until(client.buy(3))).toBe(3)
    for (const event of ['kill n2', 'kill n3', 'restart n1', 'restart n2', 'restart n3']) await happen(event)
    expect(await world.until(client.sold())).toBe(5)
    await world.until(client.close())
    expect(said).toContainEqual(expect.stringMatching(/ n[23] leads: tickets: term 2$/))
    const leader = world.nodes.find(node => node.status().stateMachines?.['tickets']?.role === 'leader')!
    expect(leader.metrics()).toContain('putnext_state_machine_is_leader{machine="tickets"} 1')
  })

  it('gives a service its client before the group exists, and tells the story on the timeline', async () => {
    // A service's file would import the built package, so it borrows the test's function.
    const shop = join(folder, 'shop.mjs')
    writeFileSync(shop, 'export const start = (_, { host }) => globalThis.startShop(host)')
    let seat: Promise<number> | undefined
    vi.stubGlobal('startShop', async (host: SocketHost) => {
      const client = await connectStateMachine(host, tickets)
      seat = client.buy(2)
      return client
    })
    const nodes = { c1: { services: { own: { shop } } }, n1: null, n2: null, n3: null }
    const lab = await storiesOf(labOf({}, { nodes, events: [{ 'at 2s': 'kill n1' }] }), 4)
    expect(await seat).toBe(1)
    expect(lab.lines('entry')).toContainEqual(expect.stringMatching(/^n1 commits entry \d+: tickets\.buy$/))
    expect(lab.why(/c1 to n1: state machine: command buy of tickets/)[1]).toContain(
      'c1 calls MACHINE_COMMANDS',
    )
    expect(lab.why(/leads in term 2/)[0]).toContain('after "kill n1"')
  })

  it('admits the callers that trust.allow lists under the name of the machine', async () => {
    const { world, connect } = await started(
      {},
      { trust: { allow: { tickets: members.map(one => `node:${one}`) } } },
    )
    const sold = async (node: string): Promise<number> => {
      await using client = await connect(node)
      return await client.sold()
    }
    expect(await world.until(sold('n2'))).toBe(0)
    await expect(world.until(sold('c1'))).rejects.toMatchObject({ code: 'ERR_ACCESS' })
  })
})
