/** A lab in virtual time: members on n1 to n4, and clients on `desk`, all joined by a hub. */
import { afterEach } from 'vitest'
import type { StateMachine } from '../../src/distributed/state-machine/definition.ts'
import {
  connectStateMachine,
  defineStateMachine,
  type StateMachineClient,
  type StateMachineConnectOptions,
  type StateMachineMember,
  type StateMachineMemberOptions,
  startStateMachine,
} from '../../src/distributed/state-machine/index.ts'
import type { InprocLab } from '../../src/entry/lab.ts'
import type { World } from '../../src/entry/sim.ts'
import { startLab } from '../../src/entry/sim.ts'

/** Lets a test strike between a command and its reply. It is called once, on the leader. */
export const trap: { onAdd: (() => void) | null } = { onAdd: null }

export const ledger = defineStateMachine({
  name: 'ledger',
  initial: () => ({ items: [] as number[] }),
  commands: {
    add(state, item: number) {
      trap.onAdd?.()
      trap.onAdd = null
      return state.items.push(item)
    },
    fail() {
      throw Object.assign(new RangeError('sold out'), { code: 'SOLD_OUT' })
    },
    fill: (state, bytes: number) => new Uint8Array(bytes).fill(state.items.push(bytes)),
  },
  queries: { items: state => state.items },
})

export const MEMBERS = ['n1', 'n2', 'n3']
const NODES = [...MEMBERS, 'n4', 'desk', 'hub']
/** The last link lets a client stay with the first leader when that is cut off. */
const LINKS = [...NODES.slice(0, -1).map(name => `${name} -- hub`), 'desk -- n1']
export const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at)

type Options = Partial<StateMachineMemberOptions>
const running: MachineGroup[] = []

/** Call it once in each test file. */
export const endGroupsAfterEach = (): void =>
  afterEach(async () => {
    trap.onAdd = null
    for (const { world } of running.splice(0)) await world.end()
  })

export class MachineGroup {
  readonly world: World
  readonly lab: InprocLab
  readonly members = new Map<string, StateMachineMember>()

  private constructor({ world, lab }: { world: World; lab: InprocLab }) {
    this.world = world
    this.lab = lab
  }

  /** @param more - keys of some nodes */
  static async empty(more: Record<string, object> = {}): Promise<MachineGroup> {
    const nodes = { ...Object.fromEntries(NODES.map(name => [name, {}])), ...more }
    const group = new MachineGroup(await startLab({ nodes, links: LINKS }))
    running.push(group)
    return group
  }

  static async of(machine: StateMachine, options: Options = {}): Promise<MachineGroup> {
    const group = await MachineGroup.empty()
    for (const name of MEMBERS) await group.start(name, machine, options)
    return group
  }

  async start(name: string, machine: StateMachine, options: Options = {}): Promise<StateMachineMember> {
    const { world, lab } = this
    if (!lab.isRunning(name)) await world.until(lab.startNode(name))
    const member = await world.until(
      startStateMachine(lab.node(name), machine, { directory: '/data', members: MEMBERS, ...options }),
    )
    this.members.set(name, member)
    return member
  }

  async restart(name: string, machine: StateMachine, options: Options = {}): Promise<void> {
    await this.world.until(this.members.get(name)!.close())
    await this.start(name, machine, options)
  }

  async kill(name: string, how: 'kill' | 'power-off' = 'kill'): Promise<void> {
    this.members.delete(name)
    await this.world.until(this.lab.happen(`${how} ${name}`))
  }

  cutOff(...names: string[]): void {
    this.lab.setPartition([names, NODES.filter(name => !names.includes(name))])
  }

  connect<Machine extends StateMachine>(
    machine: Machine,
    options: StateMachineConnectOptions = {},
    from = 'desk',
  ): Promise<StateMachineClient<Machine>> {
    return this.world.until(
      connectStateMachine(this.lab.node(from), machine, { members: MEMBERS, ...options }),
    )
  }

  get leader(): string {
    return [...this.members].find(([, member]) => member.status().role === 'leader')![0]
  }

  healthOf(name: string): string | null {
    return this.members.get(name)!.health()
  }

  /** The texts of a node's log events of one name. */
  events(node: string, name: string): string[] {
    return this.lab
      .node(node)
      .events.since(0)
      .filter(event => event.name === name)
      .map(({ text }) => text)
  }

  /** The error of a call that must fail. */
  failure(call: Promise<unknown>): Promise<Error> {
    const returned = (result: unknown): never => {
      throw new Error(`it returned ${JSON.stringify(result)}`)
    }
    return this.world.until(call.then(returned, error => error))
  }
}
