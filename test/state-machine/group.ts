/** Members of a state machine on the nodes n1, n2 and so on, and a router for clients, in virtual time. */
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
import { World } from '../../src/lab/sim/world.ts'
import type { NodeConfig } from '../../src/node/config/config.ts'
import type { Node } from '../../src/node/node.ts'
import { routerConfig, storeConfig } from '../store/site.ts'

export const ledger = defineStateMachine({
  name: 'ledger',
  initial: () => ({ items: [] as number[] }),
  commands: {
    add: (state, item: number) => state.items.push(item),
    fail() {
      throw Object.assign(new RangeError('sold out'), { code: 'SOLD_OUT' })
    },
    fill: (state, bytes: number) => new Uint8Array(bytes).fill(state.items.push(bytes)),
  },
  queries: { items: state => state.items },
})

export const addressOf = (number: number): string => `10.0.${number}.2`
export const MEMBERS = [1, 2, 3].map(addressOf)
export const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at)

export function nodeConfig(number: number): NodeConfig {
  const config = storeConfig(number)
  return { ...config, services: { ...config.services, store: null } }
}

export class MachineGroup {
  readonly world: World
  router!: Node
  readonly members = new Map<number, StateMachineMember>()
  readonly nodes = new Map<number, Node>()

  private constructor(seed: number) {
    this.world = new World({ seed })
  }

  static async empty(seed = 1): Promise<MachineGroup> {
    const group = new MachineGroup(seed)
    group.router = await group.world.start(routerConfig(4))
    return group
  }

  static async of(
    machine: StateMachine,
    options: Partial<StateMachineMemberOptions> = {},
    seed = 1,
  ): Promise<MachineGroup> {
    const group = await MachineGroup.empty(seed)
    for (const number of [1, 2, 3]) await group.start(number, machine, options)
    return group
  }

  async start(
    number: number,
    machine: StateMachine,
    options: Partial<StateMachineMemberOptions> = {},
    config = nodeConfig(number),
  ): Promise<StateMachineMember> {
    const node = await this.world.start(config)
    this.nodes.set(number, node)
    const member = await this.world.until(
      startStateMachine(node, machine, { directory: '/data', members: MEMBERS, ...options }),
    )
    this.members.set(number, member)
    return member
  }

  async kill(number: number): Promise<void> {
    this.members.delete(number)
    await this.world.kill(`n${number}`)
  }

  connect<Machine extends StateMachine>(
    machine: Machine,
    options: StateMachineConnectOptions = {},
  ): Promise<StateMachineClient<Machine>> {
    return this.world.until(connectStateMachine(this.router, machine, { members: MEMBERS, ...options }))
  }

  get leader(): number {
    return [...this.members].find(([, member]) => member.status().role === 'leader')![0]
  }

  health(): (string | null)[] {
    return [...this.members].sort(([one], [other]) => one - other).map(([, member]) => member.health())
  }

  /** The error of a call that must fail. */
  failure(call: Promise<unknown>): Promise<Error> {
    return this.world.until(
      call.then(
        result => Promise.reject(new Error(`it returned ${result}`)),
        error => error,
      ),
    )
  }
}
